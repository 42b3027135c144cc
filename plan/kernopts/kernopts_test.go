package kernopts

import (
	"strings"
	"testing"

	"pgregory.net/rapid"

	_ "github.com/clustervision/luna/internal/seeded"
)

func TestSplit(t *testing.T) {
	for line, want := range map[string]string{
		" a\tb  a\n":         "a|b|a",
		`a="b  c" "d=e f" g`: `a="b  c"|"d=e f"|g`,
		`a='b c' d=\"e f"`:   `a='b|c'|d=\"e f"`,
		`a="b c`:             `a="b c`,
	} {
		if got := strings.Join(Split(line), "|"); got != want {
			t.Errorf("%q: got %q, want %q", line, got, want)
		}
	}
}

func TestValueAndJoin(t *testing.T) {
	line := Join(`a-b=1 -- a_b=4`, "", `"a_b=2 2" c="d a_b=3" -- x`)
	if line != `a-b=1 "a_b=2 2" c="d a_b=3" -- a_b=4 x` || Value(line, "a-b") != "2 2" {
		t.Errorf("%s has the value %q", line, Value(line, "a-b"))
	}
}

func TestChange(t *testing.T) {
	const large, small = "hugepagesz=1G hugepages=16", "hugepagesz=2M hugepages=16"
	const both = large + " " + small
	for _, tt := range []struct{ line, added, removed, want string }{
		{large, small, "", both},
		{both, large, "", both},
		{both, "hugepagesz=1G", "", both},
		{large + " hugepagesz=2M", "hugepages=16", "", both},
		{both, "", small, large},
		{both, "", large, small},
		{both, "", "hugepagesz=1G", small},
		{both, "", "hugepagesz=2M", large},
		{"hugepages=1 " + both, "", "hugepagesz", "hugepages=1"},
		{both, "hugepagesz=1G", "hugepagesz", large},
		{"hugepagesz=1G quiet hugepages=4 " + small, "quiet", "hugepagesz=1G", "quiet " + small},
		{"default_hugepagesz=1G hugepages=4 " + small, "", "default_hugepagesz", small},
		{"hugepagesz=1G default_hugepagesz=1G hugepages=16", "", "default_hugepagesz", large},
		{"hugepages=1 " + both, "", "hugepagesz hugepages", ""},
		{`acpi_osi="Windows 2015"`, `acpi_osi="Windows 2020"`, "", `acpi_osi="Windows 2015" acpi_osi="Windows 2020"`},
		{`acpi_osi="Windows 2015" acpi_osi="Windows 2020"`, "", `"acpi-osi=Windows 2015"`, `acpi_osi="Windows 2020"`},
		{`a="b quiet c" quiet`, "", "quiet", `a="b quiet c"`},
		{"acpi_osi= acpi_osi=Linux", "", "acpi_osi=", "acpi_osi=Linux"},
		{"quiet nosmt", "quiet", "", "quiet nosmt"},
		{"nosmt=force", "nosmt", "", "nosmt=force nosmt"},
		{"console=tty0 console=ttyS0", "console=tty0", "", "console=ttyS0 console=tty0"},
		{"console=tty0 quiet console=ttyS0 consoleblank=0", "", "console", "quiet consoleblank=0"},
		{"console=tty0", "quiet console=ttyS1", "console", "quiet console=ttyS1"},
		{"a b c", "", "c x a", "b"},
		{"a -- single", "b", "", "a b -- single"},
		{"a -- single", "", "single", "a"},
	} {
		got := Change(tt.line, tt.added, tt.removed)
		if again := Change(got, tt.added, tt.removed); got != tt.want || again != got {
			t.Errorf("%+v: got %q, then %q", tt, got, again)
		}
	}
}

func TestRepeatedChange(t *testing.T) {
	option := rapid.SampledFrom([]string{"a", "a=1", `a="1 b"`, "b", "hugepagesz=1G", "hugepagesz=2M", "hugepages=16"})
	lines := rapid.Map(rapid.SliceOfN(option, 0, 5), func(o []string) string { return strings.Join(o, " ") })
	rapid.Check(t, func(t *rapid.T) {
		added := lines.Draw(t, "added")
		removed := lines.Draw(t, "removed")
		got := Change(lines.Draw(t, "line"), added, removed)
		if again := Change(got, added, removed); again != got || !strings.Contains(got, added) {
			t.Fatalf("got %q, then %q", got, again)
		}
	})
}

func TestValue(t *testing.T) {
	const line = `quiet init=/bin/first luna.ctty=ttyS1 rdinit=/other init="/bin/sh"` + "\n"
	for name, want := range map[string]string{"init": "/bin/sh", "luna.ctty": "ttyS1", "quiet": "", "root": "", "ctty": ""} {
		if got := Value(line, name); got != want {
			t.Errorf("%s is %q, want %q", name, got, want)
		}
	}
}
