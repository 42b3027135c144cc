package images

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"strings"
	"unicode"
	"unicode/utf8"

	"github.com/clustervision/luna/image/inputs"
	"github.com/clustervision/luna/image/pkglist"
	"github.com/clustervision/luna/image/sandbox"
	"github.com/clustervision/luna/inventory"
)

// maxComment is the number of characters of the comment of a version, which shares a line of a table with other notes.
const maxComment = 200

func checkComment(osimage, comment string) error {
	isUnprintable := func(r rune) bool { return unicode.In(r, unicode.Cc, unicode.Bidi_Control, unicode.Zl, unicode.Zp) }
	if length := utf8.RuneCountInString(comment); length > maxComment {
		return inventory.Errorf(inventory.KindInvalid, "osimage", osimage, "the comment has %d characters: write at most %d", length, maxComment)
	}
	if strings.ContainsFunc(comment, isUnprintable) {
		return inventory.Errorf(inventory.KindInvalid, "osimage", osimage, "the comment has a line break or another control character: write one line of text")
	}
	return nil
}

// packageList returns the hash of the list of the packages in the root file system, or "" if they are unknown. It is to run directly
// before buildRoot, which notices later changes of the image directory.
func (p *builder) packageList(ctx context.Context) string {
	if p.oldImageDir != nil {
		return p.oldImageDir.PackageList
	}
	commands := pkglist.Commands(p.osimage.Path)
	if len(commands) == 0 {
		return ""
	}
	run := func(recorder *inputs.Recorder) (stepResult, error) {
		list, err := p.queryPackages(ctx, commands, recorder)
		if errors.Is(err, sandbox.ErrNotObserved) {
			recorder.Doubt(err)
			list, err = p.queryPackages(ctx, commands, recorder)
		}
		if err != nil {
			return stepResult{}, err
		}
		stored, err := p.add(ctx, "packages", func(w io.Writer) error {
			_, err := io.WriteString(w, list.Text())
			return err
		})
		return stepResult{Artifact: stored}, err
	}
	result, err := p.quietResult(step{name: "package list", settings: []setting{{"the package manager", fmt.Sprint(commands)}}, run: run})
	if err != nil && ctx.Err() == nil {
		p.warn("this build records no packages: " + err.Error())
	}
	return result.Artifact.SHA256
}

func (p *builder) queryPackages(ctx context.Context, commands [][]string, recorder *inputs.Recorder) (pkglist.List, error) {
	work, err := os.MkdirTemp(p.mesh.Config.DataDir, WorkDir)
	if err != nil {
		return nil, err
	}
	defer os.RemoveAll(work)
	box := sandbox.Isolated{ImageDir: p.osimage.Path, Work: work}
	if recorder.Complete() {
		box.Observer = recorder
	}
	return pkglist.Query(ctx, box, commands)
}
