package settings

import (
	"strings"
	"testing"
)

func TestMergedNameServers(t *testing.T) {
	m := site(t)
	store(t, m, document(t, "", `"networks":{"cluster":{"nameservers":["10.0.9.1","10.0.9.2"]},"six":{"nameservers":["fd00::8","fd00::9"]}}`))
	for change, want := range map[string]string{
		`"networks":{"data":{"nameservers":["10.0.9.2","10.0.9.3"]}}`: "",
		`"networks":{"data":{"nameservers":["10.0.9.3","10.0.9.4"]}}`: "[10.0.9.4]",
		`"groups":{"g":{"interfaces":{"BOOTIF":{"6":"six"}}}}`:        "[fd00::9]",
	} {
		got := review(t, m, document(t, "", change))
		if !strings.Contains(got, want) || want == "" && got != "" {
			t.Errorf("%s: got %q, want %q", change, got, want)
		}
	}
}

func TestForeignNameServers(t *testing.T) {
	const foreign = `"networks":{"cluster":{"nameservers":["10.0.9.1"]}}`
	for change, warns := range map[string]bool{
		foreign: true,
		foreign + `,"cluster":{"dns_secondaries":["10.0.9.1"]}`: false,
		foreign + `,"cluster":{"dns":false}`:                    false,
		`"networks":{"data":{"nameservers":["10.0.9.1"]}}`:      false,
	} {
		got := review(t, site(t), document(t, "", change))
		if strings.Contains(got, "dns_forwarders+=10.0.9.1 && luna network set cluster nameservers=") != warns {
			t.Errorf("%s: got %q", change, got)
		}
	}
}
