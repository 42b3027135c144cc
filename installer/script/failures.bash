# Every bash that a script of a group starts reads this file first (BASH_ENV). It records the commands
# that fail, and changes nothing else: the exit status of a script stays that of its last command.
#
# bash decides what a failed command is. A condition (if, while, ||, &&, !) is none. Of a pipeline the
# last command counts, unless the script sets pipefail.

if [[ $0 == "$LUNA_SCRIPT" ]]; then
	exec 98>>"$LUNA_SCRIPT.failed" # all shells below inherit it, also after a chroot
elif [[ ${BASH_EXECUTION_STRING+set} || ${0##*/} == bash ]]; then
	# Text of the script that another shell runs: bash -c '...' or bash <<EOF. Only the shell above
	# knows whether the exit status of this one is a failure or a condition.
	trap '{ printf "exit\t%s\t%s\n" $SHLVL $? >&98; } 2>&-' EXIT
else # a program that is written in bash
	unset BASH_ENV
	return
fi

__luna_count=0
__luna_failed() { # status function-depth file line command
	# The status 1 of a test is an answer and no failure.
	if ((__luna_count < 50)) && [[ ! $1$5 =~ ^1(\[|\(\(|(test|let|read)' ') ]]; then
		((++__luna_count))
		printf 'failed\t%s\t%s\t%s\t%s\t%s\t%.300s\n' $SHLVL "$1" "$2" "${3//[$'\t\n']/?}" "$4" "${5%%$'\n'*}" >&98
	fi
	return "$1"
}
__luna_trap='{ __luna_failed $? ${#FUNCNAME[@]} "${BASH_SOURCE[0]:-$0}" $LINENO "$BASH_COMMAND"; } 2>&-'
set -E # in functions and subshells too
trap "$__luna_trap" ERR

# Where a script sets its own trap for ERR, both run. Functions inherit the script's own trap only if the
# script asks for that; then errtrace must be off again, and so must be this function, which needs it.
trap() {
	builtin trap "$@" || return
	{
		[[ $1 != -[lp]* && " $* " == *" ERR "* ]] || return 0
		eval "set -- $(builtin trap -p ERR)"
		__luna_own=${3-}
		if [[ $__luna_own && ! ${BASH_EXECUTION_STRING-$(<"$LUNA_SCRIPT")} =~ set' '+-[a-zA-Z]*E|errtrace ]]; then
			unset -f trap
			set +E
		fi
		builtin trap "$__luna_trap"' || eval "$__luna_own"' ERR
	} 2>&-
}
