package firstgc

import (
	"os"
	"os/exec"
	"runtime"
	"runtime/metrics"
	"testing"
)

func percent() uint64 {
	sample := []metrics.Sample{{Name: "/gc/gogc:percent"}}
	metrics.Read(sample)
	return sample[0].Value.Uint64()
}

// An agent would need several times its memory if the delay applied to all collections.
func TestOnlyTheFirstCollectionIsLate(t *testing.T) {
	if os.Getenv("LUNA_TEST_CHILD") == "" {
		child := exec.CommandContext(t.Context(), os.Args[0], "-test.timeout=1m")
		child.Env = []string{"LUNA_TEST_CHILD=1"} // without GOGC
		if out, err := child.CombinedOutput(); err != nil {
			t.Fatalf("%v\n%s", err, out)
		}
		return
	}
	if got := percent(); got != 400 {
		t.Fatalf("GOGC is %d before the first collection, want 400", got)
	}
	runtime.GC()
	for percent() != 100 {
		runtime.Gosched()
	}
}
