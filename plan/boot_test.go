package plan

import "testing"

func TestKernelOption(t *testing.T) {
	const line = `quiet init=/bin/first luna.ctty=ttyS1 rdinit=/other init="/bin/sh"` + "\n"
	for name, want := range map[string]string{"init": "/bin/sh", "luna.ctty": "ttyS1", "quiet": "", "root": "", "ctty": ""} {
		if got := KernelOption(line, name); got != want {
			t.Errorf("%s is %q, want %q", name, got, want)
		}
	}
}
