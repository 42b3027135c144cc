package packages

import (
	"strings"
	"testing"

	"github.com/clustervision/luna/internal/buildversion"
)

// smallClone creates the repository $2/clone with the files that determine the version, and prints the commit.
const smallClone = `mkdir "$2/clone"; cd "$1"
	cp -r --parents .gitattributes Makefile packaging internal/buildversion "$2/clone"
	cd "$2/clone"; go mod init sample
	echo 'package main; import ("fmt"; "sample/internal/buildversion"); func main() { fmt.Println(buildversion.String()) }' >main.go
	git init -q; git add .; ` + commit + `; git rev-parse HEAD`

const commit = "git -c user.name=test -c user.email= commit -q --allow-empty -m test"

// TestVersionOfSource verifies that make and go build find the same version in each form of the source.
func TestVersionOfSource(t *testing.T) {
	dir := t.TempDir()
	version := buildversion.Number() + "+" + shell(t, smallClone, source, dir)[:7]
	const unpack = "git -C clone archive --prefix archive/ HEAD | tar -x"
	for _, c := range []struct{ prepare, want string }{
		{"cd clone", version},
		{unpack + "; cd archive", version},
		{"git init -q other; " + unpack + " -C other; cd other; " + commit + "; cd archive", version},
		{"mkdir copy; cp -r clone/* copy; cd copy", buildversion.Number()},
		{"cd clone; echo >>main.go", version + ".dirty"},
	} {
		got := shell(t, `cd "$1"; `+c.prepare+`; packaging/describe.sh version; go build -buildvcs=auto -o "$1/program"; "$1/program"`, dir)
		if got != c.want+"\n"+c.want {
			t.Errorf("%s: the script and the program print %q, want %s", c.prepare, got, c.want)
		}
	}
}

func TestReleaseRefuses(t *testing.T) {
	dir, tag := t.TempDir(), "luna-"+buildversion.Number()
	shell(t, smallClone, source, dir)
	for _, c := range []struct{ prepare, tag, want string }{
		{":", "", "use TAG=" + tag},
		{":", "luna-1.9.0", "does not match"},
		{"mkdir -p dist/" + tag, tag, "exists"},
		{"touch new", tag, "uncommitted"},
		{"rm -rf .git", tag, "use a clone"},
	} {
		if got := shell(t, `cd "$1/clone"; `+c.prepare+`; ! make -s release TAG="$2" 2>&1`, dir, c.tag); !strings.Contains(got, c.want) {
			t.Errorf("%s, TAG=%s: got %q, want %q", c.prepare, c.tag, got, c.want)
		}
	}
}
