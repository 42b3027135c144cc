#!/bin/sh
# cmdline hook. It makes dracut accept root=luna on the kernel command line.

[ -z "$root" ] && root=$(getarg root=)
if [ "$root" = luna ]; then
    # shellcheck disable=SC2034
    rootok=1
fi
