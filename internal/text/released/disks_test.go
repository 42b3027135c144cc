package released

import "testing"

func TestWarnOfWideAdvice(t *testing.T) {
	const (
		refused = "disk vdb (2G, virtio): selected for /\n" + DisksRefused + "vdb has the kept /data of " + OtherOwner
		adopt   = ". To keep the data: luna node adopt n1"
		permit  = ". To permit this: luna node reinstall n1 --wipe"
	)
	for _, c := range []struct {
		before, after string
		warns         bool
	}{
		{refused, adopt + permit + " --erase-kept=/data. The node waits", true},
		{refused, permit + " --erase-kept", true},
		{refused, adopt + permit + " --erase-others", false},
		{refused + OwnLoss + "/cache", permit + " --erase-kept=/cache", false},
		{"the postscript has failed", permit + " --erase-kept", false},
	} {
		want := c.before + c.after
		if c.warns {
			want = c.before + WideAdvice + c.after
		}
		got := WarnOfWideAdvice(c.before + c.after)
		if got != want || WarnOfWideAdvice(got) != want {
			t.Errorf("got  %s\nwant %s, also after a second call", got, want)
		}
	}
}
