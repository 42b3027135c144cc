package main

import (
	"context"
	"fmt"
	"os"
	"regexp"
	"text/tabwriter"
	"time"

	"github.com/clustervision/luna/test/lab"
)

// bootStages are the stages of a diskless boot, with the console output at the start of each stage.
var bootStages = []struct{ name, start string }{
	{"firmware", ``},
	{"iPXE", `iPXE initialising`},
	{"DHCP", `Configuring \(`},
	{"boot menu and boot script", `tftp://`},
	{"kernel and initrd", `Luna: node001 boots`},
	{"kernel", `Linux version`},
	{"initrd: dracut and udev", `Run /init`},
	{"link and address", `waiting for the link`},
	{"install plan", `install\.request`},
	{"partscript", `install\.partscript`},
	{"download", `install\.download`},
	{"unpack the rest", `install\.unpack`},
	{"network configuration", `install\.setnet`},
	{"postscript", `install\.postscript`},
	{"upload to other nodes", `install\.success`},
	{"initrd: end", `the operating system starts`},
	{"operating system", `systemd \S+ running`},
	{"total", `login: `},
}

// timeline boots a machine and prints the duration of each stage. On a busy host, compare the CPU times.
func (d *demo) timeline(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, bootTimeout)
	defer cancel()
	power := time.Now()
	machine, err := d.Lab.Machine(ctx, lab.MachineConfig{Name: nodeName(0), MAC: nodeMAC(0)})
	if err != nil {
		return err
	}
	table := tabwriter.NewWriter(os.Stdout, 0, 0, 2, ' ', tabwriter.AlignRight)
	fmt.Fprintln(table, "start\tduration\tCPU time\t  stage")
	row := func(start, end, cpu time.Duration, stage string) {
		fmt.Fprintf(table, "%.1f s\t%.1f s\t%.1f s\t  %s\n", start.Seconds(), (end - start).Seconds(), cpu.Seconds(), stage)
	}
	var start, cpu time.Duration
	for i, next := range bootStages[1:] {
		if _, err := machine.WaitFor(ctx, regexp.MustCompile(next.start)); err != nil {
			return err
		}
		now, used := time.Since(power), machine.CPU()
		row(start, now, used-cpu, bootStages[i].name)
		start, cpu = now, used
	}
	row(0, start, cpu, bootStages[len(bootStages)-1].name)
	return table.Flush()
}
