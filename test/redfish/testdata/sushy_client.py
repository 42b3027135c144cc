"""Use Redfish services with sushy.

Usage: sushy_client.py status|change USER PASSWORD ADDRESS...
"""
import sys
from concurrent.futures import ThreadPoolExecutor

import sushy  # type: ignore


def visit(address: str) -> str:
    """Return the power state. With 'change', also switch the machine on."""
    action, user, password = sys.argv[1:4]
    auth = sushy.auth.SessionAuth(user, password)
    root = sushy.Sushy(f"https://{address}", auth=auth, verify=False)
    system = root.get_system()
    text = str(system.power_state.value)
    if action == "change":
        system.set_system_boot_options(
            sushy.BootSource.PXE, sushy.BootSourceOverrideEnabled.ONCE)
        system.set_indicator_led(sushy.IndicatorLED.LIT)
        system.reset_system(sushy.ResetType.ON)
        system.refresh()
        text += "\n" + " ".join([
            system.power_state.value, system.serial_number,
            system.bios_version, system.managers[0].firmware_version,
            system.chassis[0].status.health_rollup.value,
            system.ethernet_interfaces.get_members()[0].mac_address,
            system.boot.target.value, system.indicator_led.value,
        ])
    auth.close()
    return text


with ThreadPoolExecutor(128) as pool:
    print("\n".join(pool.map(visit, sys.argv[4:])))
