package status

import (
	"testing"
	"time"

	"github.com/clustervision/luna/fsm"
	"github.com/clustervision/luna/inventory"
)

func TestExpiringCredentials(t *testing.T) {
	now := time.Date(2026, 6, 1, 0, 0, 0, 0, time.UTC)
	tx := fsm.New().View().Begin()
	defer tx.Abort()
	for i, c := range []inventory.Credential{
		{Name: "later", Expires: now.AddDate(0, 0, 31)},
		{Name: "soon", Role: "operator", Expires: now.AddDate(0, 0, 29)},
		{Name: "soon", Role: "reader", Expires: now.AddDate(0, 0, 300)},
		{Name: "replaced", Expires: now.AddDate(0, 0, 2)},
		{Name: "replaced", Expires: now.AddDate(0, 0, 300)},
		{Name: "ended", Expires: now.AddDate(0, 0, -1)},
	} {
		c.ID, c.Key = inventory.ID(i+1), c.Name+c.Expires.String()
		tx.Put(&c)
	}
	want := "the credential of 'soon' expires at 2026-06-30: make a new one with `luna credential add soon --role operator`, or end this warning with `luna credential revoke soon`, which revokes all credentials of this name"
	if got := expiringCredentials(&tx.Inventory, now); len(got) != 1 || got[0].Text != want {
		t.Errorf("%q", got)
	}
}
