package settings

import (
	"fmt"
	"strings"
	"testing"

	"github.com/clustervision/luna/inventory"
)

// TestEachSecretIsChecked fails for a new secret field that ofSecrets does not know.
func TestEachSecretIsChecked(t *testing.T) {
	objects := map[string]string{
		"bmcsetup": `"bmcsetups":{"x":{%s}}`,
		"node":     `"nodes":{"x":{"group":"g",%s}}`,
		"switch":   `"switches":{"x":{"network":"cluster","ip":"10.0.9.9","snmp_user":"u","snmp_auth":"long enough",%s}}`,
	}
	for _, object := range []string{"cluster", "network", "osimage", "bmcsetup", "group", "switch", "otherdev", "node"} {
		for _, f := range inventory.FieldsOf(object) {
			if !f.Secret {
				continue
			}
			setting := fmt.Sprintf(`%q:"ends in a blank "`, f.Name)
			got := review(t, site(t), document(t, "", fmt.Sprintf(objects[object], setting)))
			if want := fmt.Sprintf("the field %s of %s 'x' begins or ends with a blank", f.Name, object); !strings.Contains(got, want) {
				t.Errorf("got %q, want %q", got, want)
			}
		}
	}
}
