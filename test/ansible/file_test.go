package ansible

import (
	"encoding/json"
	"fmt"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
)

const fileSources = `umask 022; mkdir -m 700 closed; mkdir -m 750 team; chgrp daemon team
for f in public private service personal program acl closed/f team/f; do echo $f >$f; done
chown daemon:daemon service public; chown 1234:1234 personal program
chmod 600 private acl; chmod 640 service personal; chmod 4777 program; setfacl -m u:daemon:r acl`

// TestAccessOfSource runs each task twice. The second run must change nothing.
func TestAccessOfSource(t *testing.T) {
	s, p := newSite(t, "ansf", 1)
	dir := t.TempDir()
	create := exec.CommandContext(t.Context(), "sh", "-ec", fileSources)
	create.Dir = dir
	must(t, create.Run())
	cases := []struct{ name, src, options, want, warning string }{
		{"/a", "public", "", "<nil> <nil> false", ""},
		{"/a", "program", "", "<nil> <nil> false", ""},
		{"/a", "private", "", "<nil> 0600 true", "gets the mode 0600"},
		{"/a", "public", "", "<nil> 0600 true", ""},
		{"/b", "private", `"mode":"0644"`, "<nil> 0644 false", ""},
		{"/b", "private", "", "<nil> 0644 false", "keeps the mode 0644"},
		{"/c", "private", `"owner":"bin","secret":false`, "bin 0600 false", ""},
		{"/d", "private", `"mode":"0400"`, "<nil> 0400 true", ""},
		{"/e", "service", "", "daemon:daemon 0640 true", ""},
		{"/f", "personal", "", "<nil> 0640 true", ""},
		{"/g", "program", "", "<nil> 0755 false", ""},
		{"/h", "public", `"secret":true`, "<nil> <nil> true", ""},
		{"/i", "acl", "", "<nil> 0600 true", ""},
		{"/j", "closed/f", "", "<nil> <nil> false", "closed, but this directory does not protect"},
		{"/k", "public", `"mode":644`, "<nil> 644 false", ""},
		{"/l", "public", `"mode":440`, "<nil> 440 false", ""},
		{"/etc/closed/f", "closed/f", "", "<nil> 0600 true", ""},
		{"/etc/team/f", "team/f", "", "root:daemon 0640 true", ""},
	}
	tasks := []map[string]any{{"luna_cluster": map[string]any{"frontend_address": s.Heads[0].Addr.String()}}}
	for _, c := range cases {
		args := map[string]any{"name": c.name, "src": filepath.Join(dir, c.src)}
		must(t, json.Unmarshal([]byte("{"+c.options+"}"), &args))
		task := map[string]any{"luna_file": args}
		tasks = append(tasks, task, task)
	}
	results := p.playTasks(tasks)[1:]
	for i, c := range cases {
		first := results[2*i]
		got := fmt.Sprintf("%v %v %v", first.Object["owner"], first.Object["mode"], first.Object["secret"])
		if got != c.want || !strings.Contains(fmt.Sprint(first.Warnings), c.warning) {
			t.Errorf("%v: got %s, warnings %q, %s", c, got, first.Warnings, first.words())
		}
		if second := results[2*i+1]; second.Changed || second.Failed {
			t.Errorf("%v: the second run: %s", c, second.words())
		}
	}
}

// TestModeWithoutQuotes: YAML gives a module the value of an octal number, and not its digits.
func TestModeWithoutQuotes(t *testing.T) {
	s, p := newSite(t, "ansq", 1)
	tasks := []map[string]any{{"luna_cluster": map[string]any{"frontend_address": s.Heads[0].Addr.String()}}}
	for _, mode := range []any{0o400, 0o640, 0o644, 0o770, "416"} { // a loop converts a number to a text
		file := map[string]any{"content": "a", "mode": mode}
		tasks = append(tasks,
			map[string]any{"luna_file": map[string]any{"name": "/a", "content": "a", "mode": mode}},
			map[string]any{"luna_document": map[string]any{"document": map[string]any{"files": map[string]any{"/a": file}}}},
		)
	}
	for i, r := range p.playTasks(tasks)[1:] {
		if !r.Failed || !strings.Contains(r.words(), "quotes") {
			t.Errorf("%v: %s", tasks[i+1], r.words())
		}
	}
}

// TestSecretsWithoutQuotes: a module cannot know how a number or a truth value was written.
func TestSecretsWithoutQuotes(t *testing.T) {
	s, p := newSite(t, "anss", 1)
	tasks := []map[string]any{
		{"luna_cluster": map[string]any{"frontend_address": s.Heads[0].Addr.String()}},
		{"luna_bmcsetup": map[string]any{"name": "quoted", "password": "0123"}},
		{"luna_bmcsetup": map[string]any{"name": "a", "password": 0o123}},
		{"luna_switch": map[string]any{"name": "a", "read": true}},
		{"luna_bmcsetup": map[string]any{"name": "a", "initial_password": 1.10}},
	}
	for i, r := range p.playTasks(tasks) {
		isNamed := strings.Contains(r.Msg+strings.Join(r.Warnings, " "), "quotes")
		if isNamed != (i > 1) || r.Failed != (i == 3) {
			t.Errorf("%v: %s", tasks[i], r.words())
		}
	}
}
