package source

import (
	"go/ast"
	"go/token"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// avoided lists the phrases that users should not read, each with its replacement.
var avoided = map[string]string{
	`luna (cluster|network|osimage|bmcsetup|group|node|switch|otherdev) change\b`: "luna OBJECT set NAME key=value",

	`luna cluster status`:                 "luna status",
	`luna cluster credential`:             "luna credential add",
	`makedhcp -N`:                         "luna network set NAME dhcp_range=",
	`\b([Tt]he|a|its) tree\b`:             "image directory",
	`(^|[^-/\w])[Pp]ack(s|ed|ing)?\b[^)]`: "build",
	`\b(an|pending|new) order\b`:          "reinstall request",
	`declared disks`:                      "disk layout",
	`\bkept file system`:                  "preserved file system",
	`wanted version`:                      "target version",
	`\b(the|all|its) dut(y|ies)\b`:        "active DHCP server, or services",
	`\b(the|its|own) wire\b`:              "layer-2 segment",
	`additional lines`:                    "custom DNS records, or extra settings",
	`('|%[sdq]|\bthis|\bit) is no [^l]`:   "is not a",
	`\b(node|head|file|address)\(e?s\)`:   "plural.Count",
}

// fixedTexts lists the files with texts that scripts or other releases parse, or that are stored on disks or in the state.
var fixedTexts = []string{
	"cli/view/osimage.go", "cli/view/plain.go", "installer/deliver.go", "installer/disks/layout.go", "installer/root/space.go",
	"image/imagecheck/secureboot.go", "plan/bootfiles/declared.go", "cli/view/node_screen.go",
}

func TestMessagesUseTheUsualTerms(t *testing.T) {
	t.Chdir(root)
	patterns := map[*regexp.Regexp]string{}
	for phrase, better := range avoided {
		patterns[regexp.MustCompile(phrase)] = better
	}
	for _, s := range sources(t) {
		if strings.HasPrefix(s.path, "test/") || strings.HasPrefix(s.path, "internal/released/") || slices.Contains(fixedTexts, s.path) {
			continue
		}
		for node := range ast.Preorder(s.file) {
			text, ok := node.(*ast.BasicLit)
			if !ok || text.Kind != token.STRING || !strings.Contains(text.Value, " ") {
				continue
			}
			for pattern, better := range patterns {
				if found := pattern.FindString(text.Value); found != "" {
					t.Errorf("%s: replace %q with %q in %.100s", s.path, found, better, text.Value)
				}
			}
		}
	}
}
