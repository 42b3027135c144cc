package source

import (
	"go/ast"
	"go/token"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/clustervision/luna/internal/buildversion"
)

func TestVersionOfCollection(t *testing.T) {
	t.Chdir(root)
	galaxy, err := os.ReadFile("ansible/galaxy.yml")
	if err != nil || !strings.Contains(string(galaxy), "\nversion: "+buildversion.Number()+"\n") {
		t.Errorf("ansible/galaxy.yml lacks the version %s: run make generate (%v)", buildversion.Number(), err)
	}
}

// migrationMessages are the files that tell users how to leave a release without a version number.
var migrationMessages = []string{"agent/agent.go", "agent/membership/join.go", "cli/release.go", "inventory/format.go"}

// TestTextsNameNoCommits checks the strings of the programs, and the Ansible plugins.
func TestTextsNameNoCommits(t *testing.T) {
	t.Chdir(root)
	hash := regexp.MustCompile(`\b[0-9a-f]{7}\b`)
	check := func(path, text string) {
		for _, word := range hash.FindAllString(text, -1) {
			if word != "ed25519" && strings.ContainsAny(word, "abcdef") && strings.ContainsAny(word, "0123456789") {
				t.Errorf("%s: a text names the commit %s: name a version or a capability", path, word)
			}
		}
	}
	for _, s := range sources(t) {
		if strings.HasPrefix(s.path, "test/") || slices.Contains(migrationMessages, s.path) {
			continue
		}
		for n := range ast.Preorder(s.file) {
			if text, ok := n.(*ast.BasicLit); ok && text.Kind == token.STRING && !strings.HasPrefix(text.Value, `"`+module) {
				check(s.path, text.Value)
			}
		}
	}
	plugins, err := filepath.Glob("ansible/plugins/*/*.py")
	if len(plugins) == 0 {
		t.Fatal("no Ansible plugins:", err)
	}
	for _, path := range plugins {
		text, err := os.ReadFile(path)
		if err != nil {
			t.Fatal(err)
		}
		check(path, string(text))
	}
}
