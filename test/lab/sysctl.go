package lab

import (
	"log/slog"
	"os"
	"strings"
)

// ChangeSysctl changes a setting of the whole machine until restore is called. name is a path below /proc/sys. A container may hide or
// protect the setting. That causes only a warning, so no test may depend on the change.
func ChangeSysctl(name string, change func(old string) string) (restore func()) {
	path := "/proc/sys/" + name
	old, err := os.ReadFile(path)
	if err == nil {
		value := change(strings.TrimSpace(string(old)))
		err = os.WriteFile(path, []byte(value), 0)
	}
	if err != nil {
		slog.Warn("cannot change a kernel setting, which may affect measurements", "error", err)
		return func() {}
	}
	return func() {
		if err := os.WriteFile(path, old, 0); err != nil {
			slog.Error("cannot restore a kernel setting", "error", err)
		}
	}
}
