package finding

import (
	"errors"
	"fmt"
	"testing"

	"github.com/google/go-cmp/cmp"
)

func TestFold(t *testing.T) {
	const other = "the DNS forwarder 10.0.0.53 does not answer"
	silent := DNSForwarder.New("nothing comes from 10.0.0.53", Subjects{"server": "10.0.0.53"})
	full := HeadDisk.New("no room", Subjects{"path": "/"})
	all := []Warning{
		From("h1", silent), From("h1", full), From("h2", full),
		From("h3", DNSForwarder.New(other, silent.Subjects)),
		From("h3", EndingWith(New("warning", "keys: a new problem", nil), "luna cluster rotate")),
	}
	wantTexts := []string{"h1: " + silent.Text, "h1: no room", "h2: no room", "h3: " + other, "h3: keys: a new problem: luna cluster rotate"}
	if diff := cmp.Diff(wantTexts, Texts(all)); diff != "" {
		t.Errorf("texts (-want +got):\n%s", diff)
	}
	var got []string
	for _, w := range Fold(all) {
		got = append(got, fmt.Sprint(w.Code, " | ", Summary(w), " | ", w.Remedies[len(w.Remedies)-1].Effect))
	}
	want := []string{
		"dns-forwarder | h1, h3: nothing comes from 10.0.0.53 | use other name servers",
		"head-disk | h1: no room | find large files, on h1",
		"head-disk | h2: no room | find large files, on h2",
		"warning | h3: keys: a new problem | ",
	}
	if diff := cmp.Diff(want, got); diff != "" {
		t.Errorf("findings (-want +got):\n%s", diff)
	}
}

func TestFoldKeepsDifferentTextsWithoutAKind(t *testing.T) {
	all := []Warning{From("h1", OfError("keys", errors.New("a"))), From("h2", OfError("keys", errors.New("b"))), From("h3", OfError("keys", errors.New("a")))}
	if got := Fold(all); len(got) != 2 || got[0].String() != "h1, h3: keys: a" || got[1].String() != "h2: keys: b" {
		t.Errorf("got %v", got)
	}
}

func TestKindOfAWrappedError(t *testing.T) {
	lost := errors.New("lost")
	err := fmt.Errorf("fetch: %w", ImageLost.Error(lost, Subjects{"image": "a b"}))
	w := OfError("image version 1", err)
	if !errors.Is(err, lost) || w.Code != "image-lost" || w.Text != "image version 1: fetch: lost" || w.Remedies[1].Command != "luna osimage grab 'a b' --host NODE" {
		t.Errorf("got %+v", w)
	}
}
