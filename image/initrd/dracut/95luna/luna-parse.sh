#!/bin/sh
# cmdline hook. It makes dracut accept root=luna on the kernel command line, and applies the options rd.driver.*.
# Most versions of dracut parse these options in the module kernel-modules, which would add hundreds of drivers.

[ -z "$root" ] && root=$(getarg root=)
if [ "$root" = luna ]; then
    # shellcheck disable=SC2034
    rootok=1
fi

# The pre-mount hook loads the drivers of rd.driver.post.
for _driver in $({ getargs rd.driver.blacklist; echo; getargs rd.driver.post; } | tr , ' '); do
    mkdir -p /run/modprobe.d
    echo "blacklist $_driver" >> /run/modprobe.d/luna-blacklist.conf
done
for _driver in $(getargs rd.driver.pre | tr , ' '); do
    modprobe "$_driver"
done
unset _driver
