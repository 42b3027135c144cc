# shellcheck shell=sh
# Waits for the end of the start, and prints the facts about a node. Each section begins with a line "@@ NAME".
# $patience limits the wait, in seconds. The script starts few programs, because an emulated machine is slow.
export LC_ALL=C PATH="$PATH:/usr/sbin:/sbin"

show() {
	echo "@@ $1"
	read -r line <"$2"
	printf '%s\n' "$line"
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
	systemctl list-units --all --plain --no-legend --full --state=failed,activating,bad-setting,error | while read -r unit _; do
		printf '@@ units\n%s\n@@ unit %s\n' "$unit" "$unit"
		systemctl show -p LoadState,ActiveState,SubState,Result,After -- "$unit"
		printf '@@ journal %s\n' "$unit"
		journalctl --quiet --boot --output=cat --lines=30 --unit="$unit"
	done
fi

show hostname /proc/sys/kernel/hostname
show kernel /proc/sys/kernel/osrelease
show options /proc/cmdline
echo "@@ mounts"
while read -r _ mount type _; do
	printf '%s %s\n' "$mount" "$type"
done </proc/mounts
echo "@@ fstab"
findmnt --fstab >/dev/null
echo "@@ addresses"
ip -oneline -4 address 2>/dev/null | while read -r _ _ _ address _; do
	echo "$address"
done
