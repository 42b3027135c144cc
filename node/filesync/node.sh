# shellcheck shell=sh disable=SC3013,SC3067,SC2154
# The operations of a sync, for the shell of a node. They need only coreutils. The sync sets "mark", a random text that no user of
# the node knows, and "temp", the name of its temporary directories. Then it sends one call on each line.
PATH=/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin:$PATH
export PATH LC_ALL=C
umask 077
exec 2>&1
run=/run/luna-sync
pulse=

# reply WORD ends the output of a call.
reply() {
	[ -z "$pulse" ] || echo 2>/dev/null >"$pulse"
	printf '\n%s %s\n' "$mark" "$1"
}

fail() { echo "$1"; exit 1; }

# started PID sets "id" to a name that no other process has. It fails if the process has ended.
started() {
	read -r id 2>/dev/null <"/proc/$1/stat" || return
	# shellcheck disable=SC2086 # the fields after the name of the program
	set -- "$1" ${id##*) }
	[ "$2" != Z ] && id=$1.${21}
}

# lock registers this shell. It prints "busy" if another shell is registered. The lock ends with the shell.
lock() {
	started $$ || fail "/proc is not mounted"
	me=$run/lock.$id
	{ [ -d $run ] || mkdir -p $run; } && : >"$me" || return
	for other in "$run"/lock.*; do
		name=${other#"$run"/lock.}
		if [ "$other" = "$me" ]; then
			continue
		elif started "${name%.*}" && [ "$id" = "$name" ]; then
			rm -f "$me" && printf busy
			return
		fi
		rm -f "$other"
	done
}

# watch SECONDS ends this shell and its commands after a time without a reply. So the lock also ends if the other machine disappears.
# The parent is the program timeout, which passes the signal on. Each reply writes to the file of the lock.
watch() {
	started $$
	pulse=$run/lock.$id
	idle=0
	while sleep 1 && started $$; do
		[ ! -s "$pulse" ] || { idle=0 && : >"$pulse"; }
		idle=$((idle + 1))
		[ $idle -le "$1" ] || { kill $PPID; exit; }
	done </dev/null >/dev/null 2>&1 &
}

# enter DIRECTORY makes a directory the current one, unless its path has a symbolic link. After that, a user who replaces a part of
# the path has no effect on relative names. The built-in pwd of bash would not ask the kernel.
enter() {
	cd -P "$1" || exit
	[ "$(/bin/pwd -P)" = "$1" ] || fail "$1 has become a symbolic link"
}

describe() {
	stat --printf '%f %u %g %s %n\0' -- "$@" 2>/dev/null
	[ $? -le 1 ] || fail "stat of coreutils is missing"
}

content() { enter "$1" && dd if="./$2" iflag=nofollow,nonblock,count_bytes bs=65536 count="$3" status=none; }

checksum() { enter "$1" && dd if="./$2" iflag=nofollow,nonblock bs=65536 status=none | sha256sum; }

# evaluate SIZE receives commands and runs them.
evaluate() { reply send && eval "$(head -c "$1")"; }

# preview JOB PROGRAM SECONDS BLOCKS ./PATH... describes private copies of files, and then runs a program on the copies. A user can replace
# a file at any time, and cp is the only program of coreutils that opens many files without following a link. The limits of time and size
# stop it at a FIFO and at a huge file. The jobs form a pipeline, so they copy at the same time and print one after the other.
preview() {
	copies=/run/$temp.$1 program=$2 seconds=$3 blocks=$4
	shift 4
	exec 2>/dev/null
	trap 'exit 1' HUP PIPE TERM
	mkdir -m 700 "$copies" || exit
	trap 'trap "" HUP PIPE TERM; exec >/dev/null; cd / && rm -rf "$copies"' EXIT
	(trap '' XFSZ && ulimit -f "$blocks" && cd / && exec timeout --foreground "$seconds" cp -P --parents -t "$copies" "$@")
	cd "$copies" || exit
	for file; do
		[ ! -L "$file" ] || rm -f "$file" || exit
	done
	cat
	printf %s "$mark"
	describe "$@"
	printf '\0'
	"$program" "$@" || true # a copy may be missing
}

remove() { enter "$1" && rm -df "./$2"; }

list() {
	enter "$1"
	for name in .* *; do
		if [ -L "./$name" ] || [ -e "./$name" ]; then printf '%s/' "$name"; fi
	done
}

# own_directory DIRECTORY UID GID MODE
own_directory() { enter "$1" && chmod "$4" . && chown "+$2:+$3" .; }

# A new file is the file "new" in a directory beside its place. Only root can enter this directory.
# The calls are: begin, then receive, directory, symlink or copy, then own and unchanged if necessary, then finish.

begin() {
	directory=${1%/} name=$2
	enter "$1" && mkdir -m 700 "$temp" && exec 4<. || exit
	trap 'rmdir "/proc/self/fd/4/$temp"' EXIT
	trap 'exit 1' HUP PIPE TERM
	enter "$directory/$temp"
	[ -O . ] || fail "root cannot own files in $1"
	exec 5<.
	trap 'trap "" HUP PIPE TERM; wait; rm -rf /proc/self/fd/5/new /proc/self/fd/5/old /proc/self/fd/5/tree; rmdir "/proc/self/fd/4/$temp"' EXIT
}

# receive SIZE [CONVERSION] reads the content. It must read all bytes also after a failure, because the shell would run the rest.
receive() {
	reply send
	{ head -c "$1" || kill $$; } | { dd of=new bs=65536 conv="${2:-fsync}" status=none || ! cat >/dev/null; } || exit
	[ "$(stat -c %s new)" = "$1" ] || fail "the content is incomplete"
}

directory() { mkdir new; }

symlink() { ln -s -- "$1" new; }

copy() { (enter "$1" && cp -a "./$2" "/proc/self/fd/3/new") 3<.; }

# own UID GID [MODE]
own() { chown -h "+$1:+$2" new && { [ $# = 2 ] || chmod "$3" new; }; }

# unchanged "UID MODE" SHA256 checks the file that is about to be replaced.
unchanged() {
	ln -P "../$name" old || exit
	if [ -L old ] || [ ! -f old ] || [ "$(stat -c '%u %a' old)" != "$1" ] || [ "$(sha256sum <old)" != "$2  -" ]; then
		fail "another program has just changed the file"
	fi
}

finish() {
	! has_policy || chcon -h --reference="../$name" new 2>/dev/null
	if [ -d new ] && [ ! -L new ]; then
		mv -nT new "../$name" || [ -d "../$name" ] || exit
	else
		mv -fT new "../$name" || exit
	fi
	relabel "$directory/$name"
}

# The kernels of the RHEL family start SELinux also in a system without a policy. Only a loaded policy defines classes.
has_policy() { [ -d /sys/fs/selinux/class/file ]; }

relabel() {
	if has_policy && command -v restorecon >/dev/null; then restorecon -F "$@"; fi
}

# create DIRECTORY SIZE receives a script that builds new trees and calls publish. The contents are arguments of printf, which
# must not appear in the list of processes.
create() {
	[ "$(command -v printf)" = printf ] || fail "printf is not built into the shell"
	# shellcheck source=/dev/null
	begin "$1" '' && receive "$2" excl && mkdir tree && cd -P tree && [ . -ef /proc/self/fd/5/tree ] && . /proc/self/fd/5/new
}

# await PID... fails if one of the processes fails.
await() { for job; do wait "$job" || return; done; }

# publish NAME... replaces nothing, and fails if a name has appeared in the meantime.
publish() { mv -nt /proc/self/fd/4/ "$@" && cd / && rmdir /proc/self/fd/5/tree; }

# reload COMMAND writes to a file, because a daemon that the command starts would keep the output of the shell.
reload() {
	rm -f $run/output
	(umask 022 && unset LC_ALL && cd / && exec /bin/sh -c "$1") </dev/null >$run/output 2>&1
	status=$?
	tail -c 500 $run/output
	rm -f $run/output
	return $status
}

# hardware_addresses prints the MAC addresses of the machine. A bond or a network manager can replace the address of a card, and ip
# then shows the original one.
hardware_addresses() {
	for file in /sys/class/net/*/address /sys/class/net/*/bonding_slave/perm_hwaddr; do
		read -r address <"$file" && echo "$address"
	done 2>/dev/null
	ip -o link 2>/dev/null
	return 0
}

# network_devices prints the names of the network interfaces. Only ip shows their alternative names.
network_devices() {
	for nic in /sys/class/net/*; do
		if [ ! -d "$nic" ] || [ "$nic" = /sys/class/net/lo ]; then continue; fi
		if [ -e "$nic/device" ]; then echo "card ${nic##*/}"; else echo "virtual ${nic##*/}"; fi
	done
	ip -o link 2>/dev/null
	return 0
}

waits_for_network() {
	[ -d /run/systemd/system ] || return 1
	case $(timeout 3 systemctl list-jobs luna-wait-online.service) in *luna-wait-online*) ;; *) return 1 ;; esac
}

# units prints the state and the name of each unit that has failed, or that systemd restarts after a failure. The units of sessions and
# jobs fail for their own reasons. It fails without systemd.
units() {
	[ -d /run/systemd/system ] || return 1
	list=$(timeout 20 systemctl list-units --state=failed,auto-restart --plain --no-legend --full) || return
	case $(timeout 20 systemctl is-system-running) in initializing | starting) echo starting ;; esac
	printf '%s\n' "$list" | while read -r unit _ _ state _; do
		case $unit:$state in
		*.scope:* | user@* | run-*.service:*) ;;
		*:failed) printf 'failed %s\n' "$unit" ;;
		*:auto-restart) [ "$(timeout 20 systemctl show -p Result -- "$unit")" = Result=success ] || printf 'auto-restart %s\n' "$unit" ;;
		esac
	done
} </dev/null 2>/dev/null

# revive UNIT... also starts the units that have reached their limit of restarts. A unit that no longer has a file must not stop the others.
revive() {
	systemctl daemon-reload
	for unit; do
		systemctl reset-failed -- "$unit"
		timeout 30 systemctl restart -- "$unit"
	done
} </dev/null

# test_sshd finds a mistake that the running server has not read yet. The last line of a complaint may only count the mistakes.
test_sshd() {
	output=$(timeout 20 sshd -t 2>&1 </dev/null) || fail "$(printf '%s\n' "$output" | tail -n 2 | tr -d '\r' | tr '\n' ' ')"
}

# reload_sshd makes the server read a valid configuration, and gives it the time. A server that starts for each connection has no such file.
reload_sshd() {
	test_sshd && read -r pid </run/sshd.pid && read -r name <"/proc/$pid/comm" && [ "$name" = sshd ] && kill -HUP "$pid" && sleep 1
}

# The operations of a redeployment.

# idle fails if ordinary users have processes, and then prints the names of up to ten. Each failure has the status 75.
idle() {
	[ -r /proc/1/status ] || { echo "/proc is not mounted" && exit 75; }
	first=1000 users=
	for file in /usr/etc/login.defs /usr/etc/login.defs.d/*.defs /etc/login.defs /etc/login.defs.d/*.defs; do
		while read -r key value _ || [ -n "$key" ]; do
			case $key=$value in UID_MIN=*[!0-9]* | UID_MIN=) ;; UID_MIN=*) first=$value ;; esac
		done <"$file"
	done 2>/dev/null
	for process in /proc/[0-9]*; do
		is_job "$process" 2>/dev/null && users="$users $uid"
	done
	[ -n "$users" ] || return 0
	printf users:
	for uid in $(echo "$users" | tr ' ' '\n' | sort -nu | head -n 10); do
		name=$(account "$uid" | cut -d: -f1)
		printf ' %s' "${name:-$uid}"
	done
	exit 75
}

# is_job DIRECTORY sets "uid" to the owner of a process, and fails unless the process is the work of an ordinary user.
is_job() {
	uid=
	while read -r key value _; do
		case $key in
		Name:) name=$value ;;
		State:) state=$value ;;
		PPid:) parent=$value ;;
		Uid:) uid=$value && break ;;
		esac
	done <"$1/status"
	case $uid in '' | 0 | 65534 | 4294967294) return 1 ;; esac # it has just ended, or belongs to root or nobody
	[ "$uid" -ge "$first" ] && [ ! -e "/run/systemd/dynamic-uid/$uid" ] || return
	set -- "$1"/task/*
	[ "$state" != Z ] || [ $# -gt 1 ] || return # a zombie can have running threads
	case $parent:$name in
	1:systemd | *:'(sd-pam)') return 1 ;; # the service manager of a user stays after the last session
	1:*) # sites give the accounts of daemons such as munged ordinary uids, but no shell
		case $(account "$uid") in */nologin | */false) return 1 ;; esac ;;
	esac
}

# account UID prints a line with the name first and the shell last. The directory server may hang, and BusyBox has no getent.
account() {
	timeout 2 getent passwd "$1" </dev/null && return
	while IFS=: read -r user _ number _ _ _ shell; do
		[ "$number" != "$1" ] || { echo "$user:$shell" && return; }
	done </etc/passwd
} 2>/dev/null

# cards MAC prints the PCI vendor and device of each network card with the address. The ports of a bond share an address.
cards() {
	for nic in /sys/class/net/*; do
		[ -e "$nic/device" ] || continue
		[ "$(cat "$nic/bonding_slave/perm_hwaddr" 2>/dev/null || cat "$nic/address")" = "$1" ] || continue
		card=$(readlink -f "$nic/device")
		case $card in */virtio*) card=${card%/virtio*} ;; esac
		echo "$(cat "$card/vendor" 2>/dev/null) $(cat "$card/device" 2>/dev/null)"
	done
}

can_kexec() {
	command -v kexec >/dev/null || fail "the running system has no program kexec: add the package kexec-tools to the osimage"
	command -v systemctl >/dev/null || fail "the running system has no systemd"
}

# unload_kernel tries both system calls. Without -p, the crash kernel of kdump stays.
unload_kernel() { { kexec -s -u || kexec -c -u; } >/dev/null 2>&1 </dev/null; }

# load_kernel ARGS KERNEL_SIZE TOKEN_SIZE INITRD_SIZE. Secure Boot permits only the system call kexec_file_load (-s), which some
# kernels lack. The kernel copies the files. The end of the call unloads the kernel, unless start_kernel has begun the shutdown.
load_kernel() {
	trap 'trap "" HUP INT PIPE TERM; unload_kernel; rm -rf $run/kexec' EXIT
	trap 'exit 1' HUP INT PIPE TERM
	rm -rf $run/kexec && mkdir $run/kexec && cd $run/kexec || exit
	receive "$2" && mv new kernel && receive "$3" && mv new initrd && receive "$4" && cat new >>initrd && rm new || exit
	set -- -l kernel --initrd=initrd --command-line="$1"
	reason=$(kexec -s "$@" 2>&1 </dev/null) || kexec -c "$@" >/dev/null 2>&1 </dev/null || fail "$reason"
	cd / && rm -rf $run/kexec
}

# confirmed reports a success in the middle of a call, and takes the line of the next call as the order to continue. A broken
# network does not end the input, so the wait has a limit.
confirmed() {
	reply 0
	[ -n "$(timeout --foreground 30 head -n 1)" ] || fail "the order to start the kernel has not arrived"
}

# start_kernel stops the services and unmounts the file systems first. The shutdown can end systemctl, so the state of systemd
# decides after a failure. Late in the shutdown, systemd no longer answers.
start_kernel() {
	trap : HUP INT PIPE TERM
	reason=$(systemctl kexec 2>&1 </dev/null)
	status=$?
	trap '' HUP INT PIPE TERM # timeout repeats a signal, and an interrupted query would look like a shutdown
	if [ $status != 0 ]; then
		case $(systemctl is-system-running 2>/dev/null </dev/null) in
		stopping) ;;
		'' | unknown) [ $status -gt 128 ] || fail "$reason" ;;
		*) fail "$reason" ;;
		esac
	fi
	trap - EXIT
}

# restart must reach the firmware. systemctl would start a loaded kernel, and kexec-tools of Debian 12 would load the old kernel
# without the file /no-kexec-reboot.
restart() {
	unload_kernel
	[ ! -e /etc/init.d/kexec-load ] || touch /no-kexec-reboot
	SYSTEMCTL_SKIP_AUTO_KEXEC=1 SYSTEMCTL_SKIP_AUTO_SOFT_REBOOT=1 systemctl reboot </dev/null
}
