package microcode

import (
	"bytes"
	"encoding/binary"
	"io"
	"strings"
	"testing"

	"github.com/cavaliergopher/cpio"
)

func words(values ...uint32) string {
	b, _ := binary.Append(nil, binary.LittleEndian, values)
	return string(b)
}

// intel returns an update. further has the signatures for the table.
func intel(signature, platforms uint32, further ...uint32) string {
	var table string
	for _, s := range further {
		table += words(s, platforms, 0)
	}
	if table != "" {
		table = words(uint32(len(further)), 0, 0, 0, 0) + table
	}
	return words(1, 7, 0, signature, 0, 1, platforms, 4, uint32(52+len(table)), 0, 0, 0) + "data" + table
}

func initrd(intel, amd string) string {
	var b bytes.Buffer
	w := cpio.NewWriter(&b)
	for _, f := range [][2]string{{"early_cpio", "luna\n"}, {intelFile, intel}, {amdFile, amd}} {
		_ = w.WriteHeader(&cpio.Header{Name: f[0], Mode: 0o644, Size: int64(len(f[1]))})
		_, _ = w.Write([]byte(f[1]))
	}
	_ = w.Close()
	return b.String() + "compressed archives"
}

func selected(t *testing.T, initrd, cpus string) string {
	t.Helper()
	r, size := Select(strings.NewReader(initrd), int64(len(initrd)), cpus)
	got, err := io.ReadAll(r)
	if err != nil || int64(len(got)) != size {
		t.Fatalf("read %d of %d bytes: %v", len(got), size, err)
	}
	return string(got)
}

func TestSelect(t *testing.T) {
	first := intel(0xa06d1, 0x95)
	second := intel(0xa06d1, 0x20)
	shared := intel(0x806f8, 0x87, 0x806f8, 0x806f7)
	family19 := intel(0x400f10, 1)
	old := words(1, 7, 0, 0x611, 0, 1, 0, 0, 0, 0, 0, 0) + strings.Repeat("x", 2000)
	all := initrd(old+first+second+shared+shared+family19, "zen")
	for cpus, want := range map[string]string{
		"":                                    all,
		"hygon":                               all,
		"amd,":                                all,
		"intel-06-ad-01-03":                   all,
		"amd":                                 initrd("", "zen"),
		"intel-06-ad-01-04":                   initrd(first, ""),
		"intel-06-ad-01-00":                   initrd(first+second, ""),
		"intel-06-ad-02-00":                   initrd("", ""),
		"intel-06-8f-07-80":                   initrd(shared, ""),
		"intel-06-8f-07-10":                   initrd("", ""),
		"intel-13-01-00-01":                   initrd(family19, ""),
		"intel-06-01-01-01":                   initrd(old, ""),
		"intel-06-8f-08-01,intel-06-ad-01-20": initrd(second+shared, ""),
	} {
		if got := selected(t, all, cpus); got != want {
			t.Errorf("%q gets %q, want %q", cpus, got, want)
		}
	}
}

func TestUnknownFormatStays(t *testing.T) {
	good := intel(0x806f8, 1, 0x806f7)
	whole := initrd(good, "zen")
	all := []string{initrd(good+"text", "zen"), initrd("\x02"+good[1:], "zen"), initrd(good[:52]+"\x09"+good[53:], "zen"), "\x1f\x8b" + whole}
	for size := 1; size < len(good); size++ {
		all = append(all, initrd(good[:size], "zen"))
	}
	for size := range strings.Index(whole, trailer) {
		all = append(all, whole[:size])
	}
	for _, content := range all {
		if got := selected(t, content, "intel-06-55-04-80"); got != content {
			t.Errorf("%q has become %q", content, got)
		}
	}
}

func TestCovers(t *testing.T) {
	const a, b, anyPlatform = "intel-06-55-04-80", "intel-06-55-07-80", "intel-06-55-04-00"
	for lists, want := range map[[2]string]bool{
		{"", a}: true, {"", ""}: true, {AMD, AMD}: true, {a + "," + b, b}: true, {anyPlatform, a}: true,
		{a, ""}: false, {a, AMD}: false, {a, a + "," + b}: false, {a, anyPlatform}: false,
	} {
		if Covers(lists[0], lists[1]) != want {
			t.Errorf("%q: want %t", lists, want)
		}
	}
}
