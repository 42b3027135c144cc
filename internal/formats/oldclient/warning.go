package oldclient

import (
	"net/http"
	"strings"
)

const (
	// WarningHeader is the header of an answer with a warning about the request, as "CODE: text".
	WarningHeader = "Luna-Warning"
	// FeaturesHeader is in the requests and answers of releases that know WarningHeader. The format
	// cannot tell, because 2.1.0 and 2.2.0 have the same one.
	FeaturesHeader = "Luna-Features"
	// FeatureWarnings is the value of FeaturesHeader.
	FeatureWarnings = "warnings"
)

// KnowsWarnings reports whether the sender of a request or an answer knows WarningHeader.
func KnowsWarnings(h http.Header) bool {
	return strings.Contains(h.Get(FeaturesHeader), FeatureWarnings)
}

// isOldLuna reports whether a request comes from the program luna of 2.1.0 or earlier: see identify.
func isOldLuna(r *http.Request) bool {
	isLuna := strings.HasPrefix(r.UserAgent(), goAgent) && r.Header.Get("Accept-Encoding") == ""
	return isLuna && !KnowsWarnings(r.Header)
}

// ChecksPlainExclusions reports whether the client itself warns about an excluded name, unless the name is part of a hostlist. Only
// the luna of 2.1.0 does.
func ChecksPlainExclusions(r *http.Request) bool {
	return isOldLuna(r) && r.Header.Get(Header) == "10"
}

// Warn gives a warning about a selection to a released client in the only header that it prints. The result is false if the client
// needs the warning in the body, or would take the header for an error.
func Warn(w http.ResponseWriter, r *http.Request, text string) (isTold bool) {
	switch r.Pattern {
	case "GET /v1/nodes/{name}/deployment", "GET /v1/turns/{name}", "GET /v1/report":
		return false // a rollout would stop, and a report would state that it lacks the newest state
	case "POST /v1/nodes/{name}/sync":
		isOldAnsible := r.UserAgent() == "" && !KnowsWarnings(r.Header)
		isTold = isOldAnsible || isOldLuna(r)
	default:
		isTold = isOldLuna(r)
	}
	if isTold {
		AddStale(w, text)
	}
	return isTold
}
