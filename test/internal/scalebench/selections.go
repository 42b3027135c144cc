package main

import (
	"cmp"
	"context"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"time"
)

// selectionRounds is the number of runs of each command.
const selectionRounds = 3

// In a command, LAST stands for the number of the last node, and NN for a number that is different in each round.

// ofAllNodes has each command that takes a selection of nodes, and other commands that read all nodes. Status 1 comes from the failed
// nodes, and from the closed ports of nodes and BMCs.
var ofAllNodes = []commandLine{
	{"why %compute", 1},
	{"why", 1},
	{"status", 0},
	{"boot %compute", 1},
	{"cluster report %compute --file -", 0},
	{"inventory --list", 0},
	{"node list %compute", 0},
	{"node list %compute --long", 0},
	{"node list %compute --outdated", 0},
	{"node list %compute --known-hosts", 0},
	{"node list up n[000001-LAST],-@rack1 -o json", 0},
	{"node show %compute", 0},
	{"node show %compute --origin", 0},
	{"node show %compute --bmc", 0},
	{"node get %compute mac vars.serial", 0},
	{"node hardware %compute", 0},
	{"node sync %compute -i key --dry-run", 1},
	{"node redeploy %compute -i key --dry-run", 0},
	{"node redeploy %compute -i key --force --dry-run", 0},
	{"node assign %compute --by bmc --dry-run", 1},
	{"node bmc %compute", 1},
	{"node bmc %compute --setup --dry-run", 0},
	{"node nextboot %compute pxe", 1},
	{"node slurm-power n[000001-LAST] suspend", 1},
	{"lpower %compute status", 1},
	{"lpower %compute cycle --dry-run", 0},
	{"node add m[000001-LAST] -g compute vars.serial=new --dry-run", 0},
	{"node change %compute -i BOOTIF 10.66.0.1+ --dry-run", 0},
	{"node delete %compute --dry-run", 0},
	{"group set compute vars.cpus=NN", 0},
	{"node set %compute vars.cpus=NN", 0},
}

// ofOneNode has commands whose cost must not depend on the other nodes.
var ofOneNode = []commandLine{
	{"boot n000005", 0},
	{"node list n000005 --long", 0},
	{"node show n000005", 0},
	{"node get n000005 mac", 0},
	{"lpower n000005 status", 1},
	{"file show /etc/asset --node n000005", 0},
	{"node set n000005 comment=NN", 0},
}

// withOtherNodes has commands about one node that need its lists of nodes, or compare it with its group.
var withOtherNodes = []commandLine{
	{"why n000005", 1},
	{"why n000100", 1},
	{"node hardware n000005", 0},
	{"node sync n000005 -i key --dry-run", 1},
	{"node redeploy n000005 -i key --force --dry-run", 0},
	{"node set n000005 vars.cpus=NN", 0},
}

// ofDisks has the commands that need disk layouts.
var ofDisks = []commandLine{
	{"node reinstall %compute --dry-run", 0},
	{"node adopt %compute --dry-run", 0},
}

// ofOldAddresses has the commands that read reserved addresses.
var ofOldAddresses = []commandLine{
	{"address release n[000001-LAST] --dry-run", 0},
	{"address list", 0},
}

// allSeries has the commands in their order, with the changes that they need first.
var allSeries = []struct {
	first    []string
	commands []commandLine
	goal     float64
}{
	{nil, ofOneNode, constant},
	{nil, withOtherNodes, linear},
	{nil, ofAllNodes, linear},
	{[]string{"group set compute root=disk"}, ofDisks, linear},
	{[]string{"node set %compute BOOTIF=10.66.0.1+"}, ofOldAddresses, linear},
}

// measureSelections measures the commands that match a pattern.
func (c *cluster) measureSelections(ctx context.Context, only *regexp.Regexp) error {
	f, err := c.addFleet(ctx)
	if err != nil {
		return err
	}
	if err := c.use(ctx, f); err != nil {
		return err
	}
	for _, series := range allSeries {
		if err := c.luna(ctx, series.first...); err != nil {
			return err
		}
		time.Sleep(longPause)
		for _, o := range series.commands {
			if !only.MatchString(o.line) {
				continue
			}
			if err := c.median(ctx, o, series.goal); err != nil {
				return err
			}
		}
	}
	return nil
}

// median records the median cost of a command. Before each run with a linear goal, a change makes the head forget its digests and its
// rendered files.
func (c *cluster) median(ctx context.Context, o commandLine, goal float64) error {
	var runs []result
	for round := range selectionRounds {
		if err := c.passTurn(); err != nil { // the speed of a shared host changes within seconds
			return err
		}
		if goal == linear {
			if err := c.luna(ctx, fmt.Sprint("bmcsetup set bmc comment=", round)); err != nil {
				return err
			}
		}
		line := strings.NewReplacer("LAST", fmt.Sprintf("%06d", c.nodes), "NN", fmt.Sprint(10+round)).Replace(o.line)
		r, err := c.measure(0, func() error { return c.run(ctx, commandLine{line, o.status}) })
		if err != nil {
			return err
		}
		runs = append(runs, r)
	}
	c.record("`"+o.line+"`", goal, medianOf(runs))
	return nil
}

func medianOf(runs []result) result {
	slices.SortFunc(runs, func(a, b result) int { return cmp.Compare(a.total(), b.total()) })
	return runs[len(runs)/2]
}
