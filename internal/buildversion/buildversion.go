// Package buildversion has the version of Luna. number.txt is the only source of the number. packaging/describe.sh reads the
// same files for the Makefile.
package buildversion

import (
	_ "embed"
	"fmt"
	"runtime/debug"
	"strings"
)

//go:embed number.txt
var number string

// archive gets the commit and its time from git archive.
//
//go:embed archive.txt
var archive string

// Number returns the version without the commit, such as 2.0.0.
func Number() string { return strings.TrimSpace(number) }

// String returns the number and, if known, the commit: 2.0.0+1234567 or 2.0.0+1234567.dirty. The status and the Ansible role
// compare this text to find heads with another build.
func String() string {
	// Go would report the commit of a repository in which an archive was unpacked.
	if !strings.HasPrefix(archive, "$") {
		return fmt.Sprintf("%s+%.7s", Number(), archive)
	}
	settings := map[string]string{}
	if info, ok := debug.ReadBuildInfo(); ok {
		for _, s := range info.Settings {
			settings[s.Key] = s.Value
		}
	}
	switch commit := settings["vcs.revision"]; {
	case commit == "":
		return Number()
	case settings["vcs.modified"] == "true":
		return fmt.Sprintf("%s+%.7s.dirty", Number(), commit)
	default:
		return fmt.Sprintf("%s+%.7s", Number(), commit)
	}
}
