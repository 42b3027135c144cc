package settings

import (
	"fmt"
	"strings"

	"github.com/clustervision/luna/internal/textfile"
	"github.com/clustervision/luna/inventory"
)

// ofSecrets returns the passwords that are not what the user has meant, and the users that contain a password. No message has a value.
func ofSecrets(inv *inventory.Inventory, s scope) (all []fault) {
	for b := range inv.BMCSetups() {
		l := logins{"bmcsetup", b.Name, b.ID, &all}
		l.user("user", b.User, "password")
		l.user("initial_user", b.InitialUser, "initial_password")
		l.secret("password", b.Password)
		l.secret("initial_password", b.InitialPassword)
	}
	for n := range s.nodes {
		l := logins{"node", n.Name, n.ID, &all}
		l.user("bmc_user", n.BMCUser, "bmc_password")
		l.secret("bmc_password", n.BMCPassword)
	}
	return append(all, each(s.zones, inv.Switches(), func(w *inventory.Switch) (found []fault) {
		l := logins{"switch", w.Name, w.ID, &found}
		l.user("snmp_user", w.SNMPUser, "snmp_auth")
		l.secret("read", w.Read)
		l.secret("rw", w.RW)
		l.secret("snmp_auth", w.SNMPAuth)
		l.secret("snmp_priv", w.SNMPPriv)
		return found
	})...)
}

// logins collects the faults in the logins of an object.
type logins struct {
	object, name string
	id           inventory.ID
	found        *[]fault
}

func (l logins) user(field, value, passwordField string) {
	if strings.ContainsAny(value, "/:") {
		l.add(refuseNew, field, value, "looks like a user with a password, and all users of Luna can read this field: put the password into "+passwordField)
	}
}

func (l logins) secret(field, value string) {
	if value == "" {
		return
	}
	if artifact := textfile.Artifact(value); artifact != "" {
		l.add(refuseNew, field, value, "has "+artifact+": type the value again, and do not copy it from an export")
	} else if value != strings.TrimSpace(value) {
		l.add(advice, field, value, "begins or ends with a blank, which is a part of the secret: set the value again if this is a mistake")
	}
}

func (l logins) add(s severity, field, value, problem string) {
	text := fmt.Sprintf("the field %s of %s '%s' %s", field, l.object, l.name, problem)
	*l.found = append(*l.found, fault{l.object, l.name, text, fmt.Sprint("login ", l.object, l.id, field, value), s, nil})
}
