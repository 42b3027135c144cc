// Package firstgc delays the first garbage collection until the heap has 16 MB instead of 4 MB, so most commands end without one.
// The libraries and the regular expressions allocate more than 4 MB before main begins, and the collections would add half to the CPU time of a short command.
//
// Go initializes packages in the order of their paths, as soon as their imports allow it. So this package precedes the large libraries,
// which package main could not.
package firstgc

import (
	"os"
	"runtime"
	"runtime/debug"
)

func init() {
	if os.Getenv("GOGC") != "" {
		return
	}
	usual := debug.SetGCPercent(400)
	garbage := new([64]byte)
	runtime.AddCleanup(garbage, func(percent int) { debug.SetGCPercent(percent) }, usual)
}
