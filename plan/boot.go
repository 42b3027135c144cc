package plan

import (
	"regexp"
	"strconv"
)

// TokenFile is the path of the boot token in the initrd.
const TokenFile = "/luna.token"

// InstallerMark names the format of the release of the installer. It is the User-Agent of its requests, so heads also find the text in
// the program luna-install.
const InstallerMark = "luna-install (format 12)"

var installerMarkRE = regexp.MustCompile(`luna-install \(format (\d+)\)`)

// InstallerFormat returns the format in the InstallerMark of a User-Agent or a program. Installers up to release 2.2.0 have none, and
// the result is 0.
func InstallerFormat(text []byte) (format int) {
	if mark := installerMarkRE.FindSubmatch(text); mark != nil {
		format, _ = strconv.Atoi(string(mark[1]))
	}
	return format
}
