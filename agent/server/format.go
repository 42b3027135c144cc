package server

import (
	"net/http"
	"strconv"
	"strings"

	"github.com/clustervision/luna/api"
	"github.com/clustervision/luna/inventory"
)

// unstatedFormat is the format of a client without FormatHeader, such as curl.
const unstatedFormat = 8

// formatKey has the format of the client.
type formatKey struct{}

// clientFormat returns the format of the client of a request. It refuses a luna from before the previous release, which
// would misread the answers. Other programs may state any format.
func clientFormat(r *http.Request) (format int, err error) {
	format = unstatedFormat
	if stated := r.Header.Get(api.FormatHeader); stated != "" {
		format, err = strconv.Atoi(stated)
		if err != nil || format < 1 {
			return 0, inventory.Errorf(inventory.KindInvalid, "", "", "the header %s is %.20q: write the number of a format, such as %d", api.FormatHeader, stated, inventory.FormatVersion)
		}
	}
	isGo := strings.HasPrefix(r.UserAgent(), "Go-http-client/")
	isLuna := isGo && r.Header.Get("Accept-Encoding") == "" // unlike heads and other Go programs, luna turns compression off
	asksForRelease := r.URL.Path == "/v1/head"              // each luna begins with this request, and states no format in it
	if isLuna && format < inventory.PreviousFormat && !asksForRelease {
		return 0, inventory.Errorf(inventory.KindRefused, "", "", "this luna is older than release 2.2.0, and cannot work with the heads: upgrade luna on this machine, or run the command on an upgraded head")
	}
	if isLuna && format < inventory.FormatGroupVersions && strings.HasSuffix(r.URL.Path, "/deployment") { // it would reset busy nodes
		return 0, inventory.Errorf(inventory.KindRefused, "", "", "a redeployment needs luna 3.0.0 or later: upgrade luna on this machine, or run the command on a head")
	}
	return format, nil
}
