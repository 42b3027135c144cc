package agent_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/clustervision/luna/inventory"
	"github.com/clustervision/luna/test/agenttest"
)

// TestExportStaysValid verifies that a head refuses valid changes with an invalid sum, and applies its export afterwards. The
// export contains an alias with the name of a later node.
func TestExportStaysValid(t *testing.T) {
	t.Parallel()
	h := agenttest.Mesh(t, 1)[0]
	apply := func(sections string) error {
		_, err := h.Client.Apply(t.Context(), []byte(`{"luna":1,`+sections+`}`), inventory.ModeApply)
		return err
	}
	noError(t, apply(`"networks":{"n":{"network":"10.77.0.0/16","include":"a CNAME b"}},"osimages":{"i":{"path":"/tree","kernver":"6.1"}},
		"groups":{"g":{"osimage":"i","interfaces":{"BOOTIF":{"network":"n"}}}}`))
	for section, element := range map[string]string{
		`"nodes":{"a":{"group":"g","tags+":[%s]}}`: `"t%d"`, `"groups":{"g":{"interfaces":{%s}}}`: `"eth%d":{}`,
	} {
		var list []string
		for i := range 120 {
			list = append(list, fmt.Sprintf(element, i))
		}
		noError(t, apply(fmt.Sprintf(section, strings.Join(list[:60], ","))))
		if err := apply(fmt.Sprintf(section, strings.Join(list[60:], ","))); err == nil || !strings.Contains(err.Error(), "at most 100") {
			t.Errorf("%s: %v", section, err)
		}
	}
	export, err := h.ExportJSON(t.Context(), false)
	noError(t, err)
	if w, err := h.Client.Apply(t.Context(), export, inventory.ModePrune); err != nil || w.Entry != 0 {
		t.Errorf("the export: %+v, %v", w, err)
	}
}
