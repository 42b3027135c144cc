package images

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/clustervision/luna/agent/boottest"
	"github.com/clustervision/luna/api"
	"github.com/clustervision/luna/inventory"
)

// TestImage boots a published version in a virtual machine.
func (i *Images) TestImage(ctx context.Context, _ inventory.Asker, name string, r api.TestRequest, progress func(api.JobEvent)) error {
	_ = i.mesh.CatchUp(ctx) // without a leader, the test has the settings that this head gives to nodes
	inv := i.mesh.View()
	o, ok := inv.OSImage(name)
	if !ok {
		return inventory.NotFound("osimage", name)
	}
	if len(inv.SortedVersions(o.ID)) == 0 {
		return inventory.Errorf(inventory.KindRefused, "osimage", name, "osimage '%[1]s' has no version: run luna osimage build %[1]s --test", name)
	}
	v, err := heldVersion(i, name, r.Version)
	if err != nil {
		return err
	}
	if slices.ContainsFunc(v.Artifacts(), func(a inventory.Artifact) bool { return !i.store.Has(a.SHA256) }) {
		return inventory.Errorf(inventory.KindRefused, "osimage", name, "head '%s' does not hold version %s: `luna osimage versions %s` names the heads with a copy", i.mesh.Name, v.ID, name)
	}
	if err := i.reserveTest(o, r.TestOptions); err != nil {
		return err
	}
	defer i.testing.Unlock()
	report, err := i.newTest(o, r.TestOptions).Run(ctx, *v, progress)
	i.recordTest(ctx, o.ID, report, progress)
	if err == nil {
		progress(api.JobEvent{Phase: api.JobDone, Version: v.ID})
	}
	return err
}

// reserveTest takes the lock testing, unless the test cannot run. Two machines would count on the same free memory.
func (i *Images) reserveTest(o *inventory.OSImage, options api.TestOptions) error {
	if err := i.newTest(o, options).Check(); err != nil {
		return err
	}
	if !i.testing.TryLock() {
		return inventory.Errorf(inventory.KindRefused, "osimage", o.Name, "head '%s' is testing an image already: wait until it is done", i.mesh.Name)
	}
	return nil
}

func (i *Images) newTest(o *inventory.OSImage, options api.TestOptions) boottest.Test {
	return boottest.Test{Config: i.mesh.Config, Path: i.store.Path, Inventory: i.mesh.View(), OSImage: *o, TestOptions: options}
}

// recordTest stores the results of a finished test.
func (i *Images) recordTest(ctx context.Context, image inventory.ID, report *api.TestReport, progress func(api.JobEvent)) {
	if report == nil {
		return
	}
	c := inventory.RecordTests{Image: image, Results: boottest.Results(report, time.Now().UTC())}
	if err := i.mesh.Do(ctx, i.mesh.Self(), c); err != nil {
		progress(api.JobEvent{Phase: "warning", Message: "the heads have not stored the result of the test: " + err.Error()})
	}
}

// test tests a version before its publication. Without options, test only warns of an earlier failure.
func (p *builder) test(ctx context.Context, v inventory.ImageVersion, options *api.TestOptions) (err error) {
	if options == nil {
		failed := func(r inventory.TestResult) bool { return r.Version == v.ID && !r.Passed }
		if slices.ContainsFunc(inventory.TestResults(p.start, p.osimage.ID), failed) {
			p.progress(api.JobEvent{Phase: "warning", Message: fmt.Sprintf("version %s has failed its last test: see luna osimage show %s", v.ID, p.osimage.Name)})
		}
		return nil
	}
	p.report, err = p.newTest(p.osimage, *options).Run(ctx, v, p.progress)
	if err == nil {
		return nil
	}
	p.recordTest(ctx)
	effect := "Nodes do not get this version"
	if _, published := p.mesh.View().Version(v.ID); published {
		effect = "An earlier build has published the same version"
	}
	return inventory.Errorf(inventory.AsError(err).Kind, "osimage", p.osimage.Name, "%v. %s", err, effect)
}

// recordTest stores the results. An import adds a new osimage only with its version.
func (p *builder) recordTest(ctx context.Context) {
	if o, ok := p.mesh.View().OSImage(p.osimage.Name); ok {
		p.Images.recordTest(ctx, o.ID, p.report, p.progress)
	}
}
