package bmc

import (
	"context"
	"fmt"
	"net/http"
	"regexp"
)

var (
	// secretSetting matches the names of passwords, of their hashes, and of keys. Some BMCs show these values.
	secretSetting = regexp.MustCompile(`(?i)passw|passphrase|passcode|pwd|pswd|secret|credential|(private|shared|auth)[ _]?key`)
	// loginInURL matches the login in the address of a boot file.
	loginInURL = regexp.MustCompile(`://[^/]*@`)
)

// bios returns the present settings of the firmware.
func (r *redfish) bios(ctx context.Context, system *resource) (map[string]string, error) {
	var bios struct{ Attributes map[string]any }
	if system.Bios != "" {
		if _, err := r.decode(ctx, request{method: http.MethodGet, link: system.Bios.String()}, &bios); err != nil {
			return nil, err
		}
	}
	settings := map[string]string{}
	for name, value := range bios.Attributes {
		if described, ok := value.(map[string]any); ok { // a Cray EX adds the type and the default
			value = described["current_value"]
		}
		if value != nil && !secretSetting.MatchString(name) {
			settings[printable(name)] = r.target.quote(loginInURL.ReplaceAllString(fmt.Sprint(value), "://********@"))
		}
	}
	if len(settings) == 0 {
		return nil, fmt.Errorf("%s reports no BIOS settings: some BMCs know the settings only after the machine has been on", r.addr)
	}
	return settings, nil
}
