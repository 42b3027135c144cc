#!/bin/sh
# Written by luna-install. Waits until interfaces have a link and an address.
# Each argument is INTERFACE,FAMILY,SECONDS. INTERFACE is a name or a MAC address. FAMILY is ipv4, ipv6 or any.
# All limits count from the start of the script. Container images often lack ip, so sleep is the only program.

has_ipv4() {
	while read -r name _; do
		[ "$name" = "$1" ] && return 0
	done </proc/net/route
	return 1
}

# The address must not be link-local (scope 20) or tentative (flag 40).
has_ipv6() {
	while read -r _ _ _ scope flags name; do
		[ "$name" = "$1" ] && [ "$scope" != 20 ] && [ $((0x$flags & 0x40)) = 0 ] && return 0
	done </proc/net/if_inet6
	return 1
}

is_online() {
	for dir in /sys/class/net/*; do
		device=${dir##*/}
		read -r mac <"$dir/address" || continue
		[ "$1" = "$device" ] || [ "$1" = "$mac" ] || continue
		read -r carrier <"$dir/carrier" || continue
		[ "$carrier" = 1 ] || continue
		[ "$2" != ipv6 ] && has_ipv4 "$device" && return 0
		[ "$2" != ipv4 ] && has_ipv6 "$device" && return 0
	done
	return 1
}

waited=0
status=0
for argument; do
	interface=${argument%%,*}
	limit=${argument##*,}
	family=${argument#*,}
	family=${family%,*}
	until is_online "$interface" "$family" 2>/dev/null; do
		if [ "$waited" -ge "$limit" ]; then
			echo "interface $interface has no link or no address ($family) after $waited s, so services start without it: check the cable and the name of the interface" >&2
			status=1
			break
		fi
		sleep 1
		waited=$((waited + 1))
	done
done
# A manager sets the routes and the name servers after the address.
[ "$waited" = 0 ] || sleep 1
exit "$status"
