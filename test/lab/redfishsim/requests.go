package redfishsim

import (
	"cmp"
	"crypto/rand"
	"encoding/json"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"time"
)

const (
	maxSessions = 4
	cyclePause  = 300 * time.Millisecond
)

// Fail answers with an error of Redfish.
func Fail(w http.ResponseWriter, status int, id, message string) {
	reply(w, status, object{"error": object{
		"code": "Base.1.12.GeneralError", "message": "A general error has occurred. See ExtendedInfo for more information.",
		"@Message.ExtendedInfo": []object{{"MessageId": id, "Message": message, "Severity": "Warning"}},
	}})
}

func reply(w http.ResponseWriter, status int, body object) {
	w.Header().Set("Content-Type", "application/json")
	w.Header().Set("OData-Version", "4.0")
	w.WriteHeader(status)
	_ = json.NewEncoder(w).Encode(body) // the client may have left
}

func (s *Sim) serve(w http.ResponseWriter, r *http.Request) {
	var body object
	if r.Method == http.MethodPost || r.Method == http.MethodPatch {
		if !strings.HasPrefix(r.Header.Get("Content-Type"), "application/json") || json.NewDecoder(r.Body).Decode(&body) != nil {
			Fail(w, http.StatusBadRequest, "Base.1.12.MalformedJSON", "The request body is no JSON.")
			return
		}
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.state.Requests++
	path := strings.TrimSuffix(r.URL.Path, "/")
	found := s.resource(path)
	if r.Method == http.MethodPost && path == Sessions && !s.config.NoSessions {
		s.login(w, body)
		return
	}
	by := &account{}
	if public := r.Method == http.MethodGet && (path == Root || path == "/redfish") && !s.config.RootNeedsLogin; !public {
		by = s.authorized(r)
	}
	switch {
	case by == nil:
		Fail(w, http.StatusUnauthorized, "Base.1.12.NoValidSession", "There is no valid session.")
	case r.Method == http.MethodDelete && s.logout(path):
		w.WriteHeader(http.StatusNoContent)
	case by.mustChange && path != by.path:
		s.demand(w, by)
	case strings.HasPrefix(path, Root+"/AccountService"):
		s.serveAccounts(w, r.Method, path, by, body)
	case r.Method == http.MethodPost && path == Reset:
		s.reset(w, fmt.Sprint(body["ResetType"]))
	case found == nil:
		Fail(w, http.StatusNotFound, "Base.1.12.ResourceMissingAtURI", "The resource was not found.")
	case r.Method == http.MethodPatch:
		s.patch(w, r, path, found, body)
	case r.Method == http.MethodGet || r.Method == http.MethodHead:
		w.Header().Set("Allow", "GET, HEAD, PATCH")
		if tag := cmp.Or(s.config.ETag, `"1"`); tag != "-" {
			w.Header().Set("ETag", tag)
		}
		reply(w, http.StatusOK, found)
	default:
		Fail(w, http.StatusMethodNotAllowed, "Base.1.12.OperationNotAllowed", "The HTTP method is not allowed on this resource.")
	}
}

func (s *Sim) login(w http.ResponseWriter, body object) {
	switch a := s.accepts(body["UserName"], body["Password"]); {
	case a == nil:
		Fail(w, http.StatusUnauthorized, "Base.1.12.ResourceAtUriUnauthorized", "Invalid user name or password.")
	case a.mustChange && s.config.Demand == NoSession:
		s.demand(w, a)
	case len(s.sessions) == maxSessions:
		Fail(w, http.StatusServiceUnavailable, "Base.1.12.SessionLimitExceeded", "The number of sessions exceeds the limit.")
	default:
		s.lastID++
		token, path := rand.Text(), fmt.Sprintf("%s/%d", Sessions, s.lastID)
		s.sessions[token] = &session{path: path, account: a}
		w.Header().Set("X-Auth-Token", token)
		if w.Header().Set("Location", path); s.config.RelativeLocation {
			w.Header().Set("Location", strings.TrimPrefix(path, Root+"/"))
		}
		created := resource(path, "Session.v1_3_0", object{"UserName": a.user})
		if a.mustChange && s.config.Demand == InSession {
			created["@Message.ExtendedInfo"] = demandFor(a)
		}
		reply(w, http.StatusCreated, created)
	}
}

func (s *Sim) logout(path string) bool {
	for token, session := range s.sessions {
		if session.path == path {
			delete(s.sessions, token)
			return true
		}
	}
	return false
}

// authorized returns the account of a request, or nil.
func (s *Sim) authorized(r *http.Request) *account {
	if user, password, ok := r.BasicAuth(); ok {
		return s.accepts(user, password)
	}
	session, ok := s.sessions[r.Header.Get("X-Auth-Token")]
	if !ok {
		return nil
	}
	if session.requests++; s.config.SessionRequests > 0 && session.requests > s.config.SessionRequests {
		s.logout(session.path)
		return nil
	}
	return session.account
}

// reset refuses a change to the present state, like an iDRAC.
func (s *Sim) reset(w http.ResponseWriter, resetType string) {
	if !slices.Contains(s.config.ResetTypes, resetType) {
		Fail(w, http.StatusBadRequest, "Base.1.12.ActionParameterValueNotInList", "The value for ResetType is not in the list of acceptable values.")
		return
	}
	steps := map[string][]bool{
		"On": {true}, "ForceOn": {true}, "Off": {false}, "ForceOff": {false}, "GracefulShutdown": {false}, "PushPowerButton": {!s.state.On},
		"ForceRestart": {false, true}, "GracefulRestart": {false, true}, "PowerCycle": {false, true},
	}[resetType]
	if len(steps) == 0 || steps[0] == s.state.On {
		Fail(w, http.StatusConflict, "IDRAC.2.9.PSU501", "The server is already in the requested state.")
		return
	}
	s.state.Resets = append(s.state.Resets, resetType)
	for _, on := range steps {
		if s.state.On = on; s.config.Switch != nil {
			s.config.Switch(on)
		}
	}
	if resetType == "PowerCycle" {
		s.offUntil = time.Now().Add(cyclePause)
	}
	w.WriteHeader(http.StatusNoContent)
}

func (s *Sim) patch(w http.ResponseWriter, r *http.Request, path string, found, body object) {
	if want, got := s.config.IfMatch, cmp.Or(r.Header.Get("If-Match"), "-"); want != "" && want != got {
		if got == "-" {
			Fail(w, http.StatusPreconditionRequired, "Ami.1.0.PreconditionHeaderMissing", "The request did not provide the required precondition.")
		} else {
			Fail(w, http.StatusPreconditionFailed, "Base.1.12.PreconditionFailed", "The ETag does not match.")
		}
		return
	}
	for name, value := range body {
		switch _, exists := found[name]; {
		case exists && name == "Boot":
			boot, _ := value.(object)
			if !s.patchBoot(w, path, boot) {
				return
			}
		case exists && name == "LocationIndicatorActive":
			s.state.Light = value == true
		case exists && name == "IndicatorLED" && (value == "Off" || slices.Contains(s.config.LED, fmt.Sprint(value))):
			s.state.Light = value != "Off"
		default:
			Fail(w, http.StatusBadRequest, "Base.1.12.PropertyNotWritable", fmt.Sprintf("The property %s cannot have this value.", name))
			return
		}
	}
	w.WriteHeader(http.StatusNoContent)
}

func (s *Sim) patchBoot(w http.ResponseWriter, path string, boot object) bool {
	c, next := &s.config, s.state.Boot
	refuse := func(id, message string) bool {
		Fail(w, http.StatusBadRequest, id, message)
		return false
	}
	switch {
	case path == System && c.Settings == "/SD":
		return refuse("Ami.1.0.OperationSupportedInFutureStateURI", "Support of this Operation for Boot Properties is moved to FutureState URI("+System+"/SD)")
	case path == System && c.Settings != "":
		return refuse("Base.1.12.PropertyNotWritable", "The property Boot is a read-only property and cannot be assigned a value.")
	case c.ResetsMode:
		next.Mode = "Legacy"
	}
	for name, value := range boot {
		switch text := fmt.Sprint(value); {
		case name == "BootSourceOverrideTarget" && slices.Contains(bootTargets, text):
			next.Target = text
		case name == "BootSourceOverrideEnabled" && slices.Contains([]string{"Disabled", "Once", "Continuous"}, text):
			next.Enabled = text
		case name == "BootSourceOverrideMode" && !c.StrictBoot && (text == "UEFI" || text == "Legacy"):
			next.Mode = text
		default:
			return refuse("iLO.2.15.PropertyNotWritableOrUnknown", fmt.Sprintf("The property %s is not writable, or unknown.", name))
		}
	}
	if c.DiscardsBoot {
		next.Enabled, next.Mode = "Disabled", "Legacy"
	}
	s.state.Boot = next
	return true
}
