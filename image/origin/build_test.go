package origin_test

import (
	"net/netip"
	"strings"
	"testing"
	"time"

	"github.com/hashicorp/raft"

	"github.com/clustervision/luna/fsm"
	"github.com/clustervision/luna/image/origin"
	"github.com/clustervision/luna/inventory"
	"github.com/clustervision/luna/rollout/canary"
	"github.com/clustervision/luna/test/kit"
)

// site has the heads h1 and h2 with an image directory each. Its clock runs backwards.
type site struct {
	*fsm.Machine
	t       *testing.T
	format  int
	now     time.Time
	origins map[string]origin.Origin
	late    inventory.Command
}

func newSite(t *testing.T, format int) *site {
	s := &site{Machine: fsm.New(), t: t, format: format, now: time.Unix(1e9, 0), origins: map[string]origin.Origin{}}
	secret := strings.Repeat("ab", 32)
	settings := kit.Settings("10.0.0.1")
	settings.Replicas = 1
	image, err := inventory.Edit([]string{"o"}, inventory.Given(inventory.OSImageSettings{Path: "/o"}), false)
	s.must(err)
	s.must(s.do(inventory.InitCluster{Cluster: inventory.Cluster{ClusterSettings: settings}, Head: inventory.Head{Name: "h1", Address: netip.MustParseAddr("10.0.0.1")}}))
	s.must(s.do(inventory.CreateInvite{Invite: inventory.Invite{ID: "i", Hash: secret, Created: s.now, Expires: s.now.Add(time.Hour)}}))
	s.must(s.do(inventory.AdmitHead{Invite: "i", Secret: secret, Head: inventory.Head{Name: "h2", Key: "k", Address: netip.MustParseAddr("10.0.0.2")}}))
	s.must(s.do(inventory.Apply{Document: image}))
	return s
}

func (s *site) must(err error) {
	s.t.Helper()
	if err != nil {
		s.t.Fatal(err)
	}
}

func (s *site) do(c inventory.Command) error {
	data, err := inventory.Envelope{Version: s.format, At: s.now, Command: c}.Encode()
	s.must(err)
	return s.Apply(&raft.Log{Index: s.View().Index + 1, Data: data}).(inventory.Result).Into(nil)
}

// step does an action with a version, and returns ok, warns or refused.
func (s *site) step(head, action, id string) string {
	inv := s.View()
	o, _ := inv.OSImage("o")
	v, _ := inv.Version(id)
	switch action {
	case "unpack":
		s.origins[head] = origin.Unpacked(inv, v)
	case "grab":
		s.origins[head] = origin.Grabbed(inv, v, s.origins[head])
	case "import":
		s.origins[head] = origin.Imported(inv, o, s.origins[head])
	case "forget":
		s.origins[head] = nil
	case "upgrade":
		s.format = inventory.FormatVersion
		s.must(s.do(inventory.RecordHolder{Version: id, Head: head, Held: true}))
	case "rollback":
		r, err := canary.RollbackOf(inv, o, id)
		s.must(err)
		s.must(s.do(r))
	case "finish":
		if s.do(s.late) != nil {
			return "refused"
		}
	default:
		p := origin.Build{Inventory: inv, OSImage: o, Head: head, Origin: s.origins[head], BootOnly: strings.Contains(action, "boot"), Force: strings.Contains(action, "force")}
		return s.build(p, id, !strings.Contains(action, "begin"))
	}
	return "ok"
}

func (s *site) build(p origin.Build, id string, publish bool) string {
	if s.format == 8 { // versions have no serial, and their times decide
		s.now = s.now.Add(time.Hour)
		s.must(s.do(inventory.PublishVersion{OSImage: p.OSImage.Name, Head: p.Head, Version: inventory.ImageVersion{ID: id, Created: s.now}}))
		v, _ := s.View().Version(id)
		s.origins[p.Head] = origin.Unpacked(s.View(), v)
		return "ok"
	}
	s.now = s.now.Add(-time.Hour)
	d, err := p.Decide(inventory.ImageVersion{ID: id, Created: s.now})
	if err != nil {
		return "refused"
	}
	s.origins[p.Head] = d.Origin
	if !publish {
		s.late = d.Command
		return "ok"
	}
	s.must(s.do(d.Command))
	versions := s.View().SortedVersions(p.OSImage.ID)
	boot, _ := s.View().BootVersion(p.OSImage.ID)
	if boot.ID != id || len(versions) > 3 || boot.BuiltBy != p.Head {
		s.t.Errorf("after the pack of %s on %s, nodes boot %+v, of %d versions", id, p.Head, boot, len(versions))
	}
	if d.Warning != "" {
		return "warns"
	}
	return "ok"
}

// A step is HEAD ACTION VERSION [RESULT]. At the start, h1 has built the version a, and h2 has unpacked it.
func TestSequences(t *testing.T) {
	for name, steps := range map[string]string{
		"returning head":        "h2 pack b, h1 pack a refused, h1 pack c refused, h1 boot c refused, h1 unpack b, h1 pack c",
		"deleted origin":        "h2 pack b, h2 pack c, h2 pack d, h2 pack e, h1 pack f refused",
		"same time":             "h1 begin b, h2 pack c, h1 finish b refused, h1 pack b refused",
		"same time, same files": "h1 begin b, h2 pack b, h1 finish b, h1 pack c",
		"rollback during pack":  "h1 pack b, h1 begin c, h2 rollback a, h1 finish c refused, h1 pack c",
		"interruption":          "h1 begin b, h1 pack c",
		"interrupted force":     "h2 pack b, h1 begin-force c, h1 pack c refused",
		"force":                 "h2 pack b, h1 force c warns, h1 unpack c, h1 rollback b, h1 pack d refused",
		"forced boot files":     "h2 pack b, h1 force-boot c warns, h1 pack d warns",
		"boot files":            "h1 boot b, h2 pack c refused, h1 pack c",
		"unchanged pack":        "h2 pack a, h1 pack b",
		"copied tree":           "h1 pack b, h2 forget b, h2 pack b, h2 pack c",
		"return to an ID":       "h1 pack b, h2 force a warns, h1 pack b refused",
		"withdrawn change":      "h2 pack b, h2 rollback a, h1 pack c",
		"older version":         "h1 pack b, h1 unpack a, h1 pack c warns, h1 pack d",
		"older copy of a tree":  "h1 pack b, h1 pack a warns, h1 pack c",
		"new path":              "h1 forget a, h1 pack b warns",
		"grab":                  "h1 grab a, h1 pack b, h1 grab a, h1 pack c warns",
		"import":                "h2 pack b, h1 import c, h1 pack c",
		"format 8, upgrade":     "h1 pack b, h1 upgrade b, h1 pack c, h2 pack d refused",
	} {
		t.Run(name, func(t *testing.T) {
			format := inventory.FormatVersion
			if strings.HasPrefix(name, "format 8") {
				format = 8
			}
			s := newSite(t, format)
			for step := range strings.SplitSeq("h1 pack a, h2 unpack a, "+steps, ",") {
				words := strings.Fields(step + " ok")
				if got := s.step(words[0], words[1], strings.Repeat(words[2], 16)); got != words[3] {
					t.Fatalf("%s: the result is %s", step, got)
				}
			}
		})
	}
}
