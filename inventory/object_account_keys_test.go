package inventory

import (
	"encoding/json"
	"testing"
)

// TestKeyChangesNeedFormat9: a head of an earlier release would stop at such an entry of the log.
func TestKeyChangesNeedFormat9(t *testing.T) {
	for fields, want := range map[string]int{`"ssh_keys":"a+b","members+":["a"]`: 6, `"ssh_keys+":"a"`: 9, `"ssh_keys-":"a"`: 9, `"ssh_keys+":null`: 9} {
		var c Apply
		if err := json.Unmarshal([]byte(`{"root":{`+fields+`}}`), &c.Document.Accounts); err != nil {
			t.Fatal(err)
		}
		if firstFormat(c) != want {
			t.Errorf("%s needs format %d, want %d", fields, firstFormat(c), want)
		}
	}
}
