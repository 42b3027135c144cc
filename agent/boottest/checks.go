package boottest

import (
	"context"
	_ "embed"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/clustervision/luna/api"
	"github.com/clustervision/luna/boot/method"
	"github.com/clustervision/luna/internal/lists"
	"github.com/clustervision/luna/internal/shellword"
	"github.com/clustervision/luna/inventory"
	"github.com/clustervision/luna/node/filesync"
	"github.com/clustervision/luna/plan"
	"github.com/clustervision/luna/plan/kernopts"
)

func ok(name, detail string) api.TestCheck {
	return api.TestCheck{Name: name, Result: api.TestOK, Detail: detail}
}

func warning(name, detail string) api.TestCheck {
	return api.TestCheck{Name: name, Result: api.TestWarning, Detail: detail}
}

// notChecked is the result of a check that cannot fail on this machine.
func notChecked(name, reason string) api.TestCheck {
	return warning(name, "not checked, because "+reason)
}

func failed(name, detail string) api.TestCheck {
	return api.TestCheck{Name: name, Result: api.TestFailed, Detail: detail}
}

// expect compares a value with the right values.
func expect(name, value string, right ...string) api.TestCheck {
	if slices.Contains(right, value) {
		return ok(name, value)
	}
	return failed(name, fmt.Sprintf("'%s' instead of '%s'", value, right[0]))
}

//go:embed facts.sh
var factsScript string

// facts has the lines of the sections that facts.sh prints.
type facts map[string][]string

func parseFacts(text string) facts {
	f, section := facts{}, ""
	for line := range strings.Lines(text) {
		line = strings.TrimSpace(line)
		if name, begins := strings.CutPrefix(line, "@@ "); begins {
			section = name
		} else if line != "" {
			f[section] = append(f[section], line)
		}
	}
	return f
}

func (f facts) text(section string) string { return strings.Join(f[section], " ") }

// checkSystem logs in and checks the running system. The result is nil without a login.
func (r *run) checkSystem(ctx context.Context) *shell {
	sh := r.logIn(ctx)
	if sh == nil {
		return nil
	}
	r.progress(api.JobEvent{Phase: "wait for the units"})
	f := r.readFacts(ctx, sh, r.timeout()/2)
	if f == nil {
		return nil
	}
	r.checkIdentity(f, sh)
	r.checkMounts(f)
	r.checkKernel(f)
	r.checkShells(f)
	r.progress(api.JobEvent{Phase: "sync"})
	r.add(r.checkSync(ctx, sh))
	for _, command := range r.Checks {
		r.progress(api.JobEvent{Phase: "check"})
		r.add(checkCommand(ctx, sh, command))
	}
	r.readConsole()
	if failedUnits(r.lines) != nil { // a service can fail soon after its start, and can be running again
		f = r.readFacts(ctx, sh, 0)
	}
	if f != nil {
		r.add(unitChecks(f, r.lines, r.AllowFailed)...)
	}
	return sh
}

// readFacts waits for the end of the start, at most for the given time. The result is nil after a failed check.
func (r *run) readFacts(ctx context.Context, sh *shell, patience time.Duration) facts {
	suspects := ""
	for _, name := range failedUnits(r.lines) {
		suspects += name + "\n"
	}
	var text string
	done := make(chan error, 1)
	go func() {
		var err error
		text, err = sh.run(ctx, fmt.Sprintf("patience=%.0f suspects=%s\n%s", patience.Seconds(), shellword.Quote(suspects), factsScript))
		done <- err
	}()
	if !r.await(ctx, "start", r.timeout(), func() (string, bool) { return "", len(done) > 0 }) {
		return nil
	}
	if err := <-done; err != nil {
		r.add(r.explain(ctx, "login", err.Error()))
		return nil
	}
	return parseFacts(text)
}

// checkShells warns once of each missing shell of the accounts.
func (r *run) checkShells(f facts) {
	for shell := range strings.FieldsSeq(f.text("shells")) {
		for a := range r.head.view().Accounts() {
			if a.Shell != nil && *a.Shell == shell {
				r.add(warning("accounts", fmt.Sprintf("the shell %s is missing, so %s cannot log in", shell, a.Name)))
				break
			}
		}
	}
}

func (r *run) checkIdentity(f facts, sh *shell) {
	want := filesync.Locate(r.head.view(), r.node)
	if want.ImageKeys || slices.ContainsFunc(want.HostKeys, func(key string) bool { return strings.HasPrefix(key, sh.hostKey) }) {
		r.add(ok("login", "root, with SSH"))
	} else {
		r.add(warning("login", "sshd does not use the host keys of Luna, so luna node sync needs --known-hosts"))
	}
	address := fmt.Sprint(want.Address, "/", r.Address.Bits())
	switch {
	case f["addresses"] == nil:
		r.add(notChecked("address", "the image has no program ip. The login has used "+want.Address.String()))
	case slices.Contains(f["addresses"], address):
		r.add(ok("address", address))
	default:
		r.add(expect("address", f.text("addresses"), address))
	}
	r.add(expect("host name", f.text("hostname"), want.Hostname, r.Node))
}

func (r *run) checkMounts(f facts) {
	types := map[string]string{}
	for _, line := range f["mounts"] {
		mount, kind, _ := strings.Cut(line, " ")
		types[mount] = kind
	}
	r.add(rootChecks(r.Root, types["/"])...)
	g, _ := r.head.view().GroupByID(r.node.Group)
	sets, _ := method.DiskSets(g.GroupSettings)
	for _, set := range sets {
		for _, v := range set.Volumes {
			if v.Mount == "/" {
				r.add(expect("root", types["/"], v.FileSystem))
			} else if v.Mount != "" {
				r.add(expect("mount "+v.Mount, types[v.Mount], v.FileSystem))
			}
		}
	}
	r.add(fstabChecks(f)...)
}

// rootChecks checks the type of a root that is no declared volume.
func rootChecks(root, found string) []api.TestCheck {
	switch root {
	case plan.RootTmpfs:
		return []api.TestCheck{expect("root", found, "tmpfs")}
	case plan.RootCompressed:
		return []api.TestCheck{expect("root", found, "overlay")}
	case plan.RootScript:
		return []api.TestCheck{notChecked("root", "the partscript chooses the file system. The machine has "+found)}
	}
	return nil
}

// fstabChecks fails for each line that findmnt has written to stderr.
func fstabChecks(f facts) (checks []api.TestCheck) {
	if f.text("findmnt") == "" {
		return []api.TestCheck{notChecked("fstab", "the image has no program findmnt")}
	}
	for _, line := range f["fstab"] {
		checks = append(checks, failed("fstab", strings.TrimPrefix(line, "findmnt: ")))
	}
	return checks
}

func (r *run) checkKernel(f facts) {
	inv := r.head.view()
	g, _ := inv.GroupByID(r.node.Group)
	if v, err := inv.TargetVersion(g, r.node); err == nil {
		r.add(expect("kernel", f.text("kernel"), v.KernVer))
	}
	wanted := inv.KernelOptions(g, r.node)
	if missing := missingOptions(wanted, f.text("options")); missing != "" {
		r.add(failed("kernel options", "the kernel did not get "+missing))
	} else if ofSite := missingOptions(wanted, ownOptions(r.Hardware)); ofSite != "" {
		r.add(ok("kernel options", ofSite))
	} else {
		r.add(ok("kernel options", "only those of the test"))
	}
}

// missingOptions returns the wanted options that a command line lacks. GRUB moves quotes, so quotes do not count.
func missingOptions(wanted, line string) string {
	unquoted := strings.NewReplacer(`"`, "", `\`, "").Replace
	present := lists.Map(kernopts.Split(line), unquoted)
	isPresent := func(option string) bool { return slices.Contains(present, unquoted(option)) }
	return strings.Join(slices.DeleteFunc(kernopts.Split(wanted), isPresent), " ")
}

// probeFile is the new file of the sync.
const probeFile = "/etc/luna-test"

// checkSync syncs the node with one more file. Each other change shows that the start has changed a file of the site.
func (r *run) checkSync(ctx context.Context, sh *shell) api.TestCheck {
	setups, err := filesync.Collect(r.head.view(), []*inventory.Node{r.node})
	if err != nil {
		return failed("sync", err.Error())
	}
	n := &setups.Nodes[0]
	n.HostKeys, n.ImageKeys = []string{sh.hostKey}, false
	n.Check = "" // may need the servers of the site
	n.Files = append(n.Files, len(setups.Files))
	setups.Files = append(setups.Files, filesync.SetupFile{Path: probeFile, Content: []byte(r.prefix + "sync\n"), Owner: "root", Mode: 0o644})
	slices.SortFunc(n.Files, func(a, b int) int { return strings.Compare(setups.Files[a].Path, setups.Files[b].Path) })
	login, err := filesync.NewLogin(ctx, []string{keyFile}, "")
	if err != nil {
		return failed("sync", err.Error())
	}
	defer login.Close()
	var result filesync.SyncResult
	filesync.Run(ctx, setups, login, filesync.SyncRequest{Port: r.Port, Timeout: r.timeout()}, func(s filesync.SyncResult) { result = s })
	if result.State != filesync.Changed {
		return failed("sync", result.State+": "+result.Error+strings.Join(result.Problems, "; "))
	}
	var others []string
	for _, c := range result.Changes {
		if c.Name != probeFile {
			others = append(others, c.Type+" "+c.Name)
		}
	}
	if others != nil {
		c := warning("sync", "the first sync after the boot makes changes")
		c.Output = lastLines(others)
		return c
	}
	return ok("sync", "a new file has arrived")
}

func checkCommand(ctx context.Context, sh *shell, command string) api.TestCheck {
	text, err := sh.run(ctx, command)
	c := ok("command", command)
	if err != nil {
		c = failed("command", command+": "+strings.Replace(err.Error(), "Process exited with", "exit", 1))
	}
	if text != "" {
		c.Output = lastLines(strings.Split(text, "\n"))
	}
	return c
}
