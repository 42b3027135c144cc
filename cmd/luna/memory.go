package main

import (
	"context"
	"os"
	"runtime/debug"
	"runtime/metrics"
	"time"
)

// memoryGoal is the memory of the Go runtime above which the agent collects garbage earlier. By default, the heap grows to
// twice the live data.
const memoryGoal = 760 << 20

// limitMemory keeps the soft memory limit of the runtime above the live data, until ctx ends. With a fixed limit, a larger
// inventory would keep the garbage collector busy. GOMEMLIMIT and GOGC have priority.
func limitMemory(ctx context.Context) {
	if os.Getenv("GOMEMLIMIT") != "" || os.Getenv("GOGC") != "" {
		return
	}
	used := []metrics.Sample{{Name: "/gc/heap/live:bytes"}, {Name: "/memory/classes/heap/stacks:bytes"}}
	for last := int64(0); ; {
		metrics.Read(used)
		live := int64(used[0].Value.Uint64() + used[1].Value.Uint64())
		if limit := max(memoryGoal, live+live/3); limit != last {
			debug.SetMemoryLimit(limit)
			last = limit
		}
		select {
		case <-ctx.Done():
			return
		case <-time.After(time.Second):
		}
	}
}
