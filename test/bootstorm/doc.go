// Package bootstorm boots 500 simulated nodes at the same time, and verifies that people see all faults in time.
package bootstorm
