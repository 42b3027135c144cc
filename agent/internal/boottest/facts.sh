# shellcheck shell=sh
# Waits for the end of the start, and prints the facts about a node. Each section begins with a line "@@ NAME".
# $patience limits the wait, in seconds. $suspects has a line for each further unit to describe.
# The script starts few programs, because an emulated machine is slow.
export LC_ALL=C PATH="$PATH:/usr/sbin:/sbin"

show() {
	echo "@@ $1"
	read -r line <"$2"
	printf '%s\n' "$line"
}

# blocked_services prints the services that wait for another unit, or whose dependency has failed. A missing program follows the
# name, unless the program may be on a shared file system, or a condition may test its path.
blocked_services() {
	{
		systemctl list-jobs --no-legend --full | sed -n 's/^ *[0-9]* \([^ ]*\.service\) *start *waiting *$/\1/p'
		journalctl --quiet --boot --output=export JOB_RESULT=dependency | sed -n 's/^UNIT=\(.*\.service\)$/\1/p'
	} | sort -u | while read -r unit; do
		program=$(systemctl show -p ExecStart -- "$unit" | sed -En '1s,^ExecStart=\{ path=((/usr)?/s?bin/[^ ]*) .*ignore_errors=no.*,\1,p')
		if [ -x "$program" ] || systemctl cat -- "$unit" | grep -q '^Condition.*=[|/]*/'; then program=; fi
		printf '%s %s\n' "$unit" "$program"
	done
}

if [ -d /run/systemd/system ]; then
	# systemd before version 240 has no option --wait.
	IFS=. read -r start _ </proc/uptime
	now=$start
	while state=$(systemctl is-system-running); [ $((now - start)) -lt "${patience:?}" ]; do
		case $state in initializing | starting) sleep 1 ;; *) break ;; esac
		IFS=. read -r now _ </proc/uptime
	done
	printf '@@ state\n%s\n' "$state"
	{
		systemctl list-units --all --plain --no-legend --full --state=failed,activating,bad-setting,error
		printf %s "${suspects:-}"
	} | while read -r unit _; do
		printf '@@ units\n%s\n@@ unit %s\n' "$unit" "$unit"
		systemctl show -p LoadState,ActiveState,SubState,Result,NRestarts,After -- "$unit"
		printf '@@ journal %s\n' "$unit"
		journalctl --quiet --boot --output=cat --lines=30 --unit="$unit"
	done
	echo "@@ blocked"
	[ "$state" = running ] || blocked_services
	echo "@@ dangling"
	for link in /etc/systemd/system/multi-user.target.wants/*; do
		[ ! -L "$link" ] || [ -e "$link" ] || systemctl cat -- "${link##*/}" >/dev/null 2>&1 || printf '%s\n' "${link##*/}"
	done
fi

show hostname /proc/sys/kernel/hostname
show kernel /proc/sys/kernel/osrelease
show options /proc/cmdline
echo "@@ mounts"
while read -r _ mount type _; do
	printf '%s %s\n' "$mount" "$type"
done </proc/mounts
echo "@@ shells"
missing=' '
while IFS=: read -r _ _ _ _ _ _ shell; do
	case $missing in *" $shell "*) continue ;; esac
	[ -x "${shell:-/bin/sh}" ] || missing="$missing$shell "
done </etc/passwd
printf '%s\n' "$missing"
echo "@@ findmnt"
command -v findmnt
echo "@@ fstab"
findmnt --fstab >/dev/null
echo "@@ addresses"
ip -oneline -4 address 2>/dev/null | while read -r _ _ _ address _; do
	echo "$address"
done
