package installer

import (
	"context"
	"path/filepath"

	"github.com/clustervision/luna/image/squashfs"
	"github.com/clustervision/luna/installer/script"
	"github.com/clustervision/luna/plan"
	"github.com/clustervision/luna/plan/problem"
)

// installImage puts the files of the image on the target. A machine that cannot mount a compressed root unpacks the tar instead.
func (in *installation) installImage(ctx context.Context) error {
	if in.plan.CompressedRoot == nil || in.cfg.Environment == Simulation { // a simulation mounts nothing
		return in.fetch(ctx)
	}
	if err := in.host.LoadModules(ctx, squashfs.Modules); err != nil {
		in.log.Warn("cannot use the compressed root: unpacking the image", "err", err)
		text := script.Shorten("the root is a tmpfs, and not compressed: "+err.Error(), script.MaxProblem)
		in.begun.problem(problem.New(problem.CompressedRoot, "", text))
		return in.fetch(ctx)
	}
	return in.fetchCompressed(ctx, *in.plan.CompressedRoot)
}

// fetchCompressed downloads the compressed root, and mounts the file of the download. So the image is in memory only once.
func (in *installation) fetchCompressed(ctx context.Context, root plan.Artifact) error {
	layers, workDir, err := in.target.PrepareLayers(root.Size)
	if err != nil {
		return &stageError{stage: plan.StagePartScript, err: err}
	}
	ctx, stop, err := in.download(ctx, root, workDir, 0)
	if err != nil {
		return err
	}
	defer stop()
	if err := in.artifact.Wait(ctx); context.Cause(ctx) != nil {
		return context.Cause(ctx)
	} else if err != nil {
		return err
	}
	if err := squashfs.Mount(filepath.Join(workDir, artifactName), layers, in.target.Path); err != nil {
		return &stageError{stage: plan.StageUnpack, err: err}
	}
	in.unpacked = true
	p := in.artifact.Progress()
	in.log.Info("the compressed root is mounted", "mib", root.Size/mib, "from_peers_mib", p.FromPeers/mib, "from_heads_mib", p.FromHTTP/mib)
	return nil
}
