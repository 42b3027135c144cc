package main

import (
	"fmt"
	"os"
)

// cpuTime returns the seconds in which the cores of the host have worked, for all programs.
func cpuTime() (float64, error) {
	const ticksPerSecond = 100
	text, err := os.ReadFile("/proc/stat")
	if err != nil {
		return 0, err
	}
	var user, nice, system, idle, iowait, irq, softirq float64
	if _, err := fmt.Sscanf(string(text), "cpu %f %f %f %f %f %f %f", &user, &nice, &system, &idle, &iowait, &irq, &softirq); err != nil {
		return 0, fmt.Errorf("read /proc/stat: %w", err)
	}
	return (user + nice + system + irq + softirq) / ticksPerSecond, nil
}
