package api

import (
	"net/http"

	"github.com/clustervision/luna/inventory"
)

// StatusOf returns the HTTP status for a kind of error.
func StatusOf(k inventory.Kind) int {
	switch k {
	case inventory.KindNotFound:
		return http.StatusNotFound
	case inventory.KindExists, inventory.KindInUse, inventory.KindRefused:
		return http.StatusConflict
	case inventory.KindInvalid:
		return http.StatusBadRequest
	case inventory.KindDenied:
		return http.StatusForbidden
	case inventory.KindUnavailable:
		return http.StatusServiceUnavailable
	case inventory.KindUnknown:
		return http.StatusGatewayTimeout
	}
	return http.StatusInternalServerError
}

const (
	// StaleHeader is set in a response to a read if the state of the head may be stale, and in a response to a
	// change if the change is not in the state of the head yet. The value is the reason.
	StaleHeader = "Luna-Stale"
	// ReadHeader is a request header. With the value [ReadLocal], the head answers from the local state, even if
	// the state is stale.
	ReadHeader = "Luna-Read"
	// ReadLocal is the value of [ReadHeader].
	ReadLocal = "local"
)

// DryRunParameter is the query parameter for a dry run of a change.
const DryRunParameter = "dry_run"

// The paths that the client and the server both treat specially.
const (
	// PathAdmissions is the only path for callers without a certificate. Therefore the size and the time of a request
	// are limited.
	PathAdmissions = "/v1/admissions"
	PathRestore    = "/v1/restore"
	PathCommands   = "/v1/commands" // only for heads
	PathEvents     = "/v1/events"
	PathUploads    = "/v1/uploads/"
	PathConnect    = "/v1/connect"

	PathHeadLog      = PathCommands + "/log"
	PathSwitchTables = PathCommands + "/switch-tables"
	PathNetworkTests = PathCommands + "/network-tests"
)

// WarningHeader is the header of an answer with a warning about the request, as "CODE: text".
const WarningHeader = "Luna-Warning"

// FormatHeader is the request header in which a client states its newest format. The client must ignore unknown fields in answers.
const FormatHeader = "Luna-Format"
