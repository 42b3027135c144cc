package nodefiles

import "testing"

func TestCopyOfAnInterruptedRunDisappears(t *testing.T) {
	n := newNode(t)
	setup := files(file("/etc/motd", "of Luna"))
	n.apply(setup)
	const unused = RecordDir + "/saved-0123"
	n.plant(unused + " = text")
	n.apply(setup)
	if found, _ := n.Stat([]string{unused}); len(found) > 0 {
		t.Error("the unused copy stays")
	}
	n.apply(files())
	n.has(map[string]string{"/etc/motd": "0:0 0644 of the image\n"})
}
