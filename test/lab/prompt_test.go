package lab_test

import (
	"regexp"
	"testing"

	"github.com/clustervision/luna/test/lab"
)

func TestLoginPrompt(t *testing.T) {
	const (
		before  = "Luna: node002 boots compute\nDebian GNU/Linux 12 node002 ttyS0\n\n"
		systemd = "[  OK  ] Reached target multi-user.target - Multi-User System.\n"
		kernel  = "[   21.503718] random: crng init done\n"
	)
	prompt := regexp.MustCompile(lab.LoginPrompt("node002"))
	for console, want := range map[string]bool{
		"node002 login: ":                                true,
		"node002" + systemd + " login: " + systemd:       true,
		"node002 " + systemd + kernel + "login: ":        true,
		"node002" + kernel + " " + systemd + "login: ":   true,
		"node002" + systemd:                              false,
		"localhost login: ":                              false,
		systemd + "node0021 login: ":                     false,
		"         Starting getty@tty1.service login: \n": false,
	} {
		if got := prompt.MatchString(before + console); got != want {
			t.Errorf("%q: got %v, want %v", console, got, want)
		}
	}
}
