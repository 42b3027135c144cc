package packages

import (
	"strings"
	"testing"

	"github.com/clustervision/luna/node/state"
	"github.com/clustervision/luna/test/lab/labtest"
)

// clusterShell verifies the group sources without any configuration. The group compute has node001.
func clusterShell(t *testing.T, h head) {
	h.run("sh", "-euc", `luna group add login osimage=compute BOOTIF=cluster; luna group add empty osimage=compute BOOTIF=cluster
		luna node add 'login[1-3]' group=login; luna node set 'login[1-2]' tags=gpu,rack1`)
	page := labtest.CodeBlocks(t, source+"/docs/reference/inventory.md", "ClusterShell", 1)[0]
	for command, want := range map[string]string{
		page:                         "node001\nlogin[1-2]\n@luna-tag:gpu\n@luna-tag:rack1",
		"nodeset -f '@luna:*'":       "login[1-3],node001",
		"nodeset -f @luna:empty":     "",
		"nodeset -f @luna-state:new": "login[1-3]",

		"nodeset -s luna -r 'login[1-3]'":                   "@luna:login",
		"clush -R exec -Nw @luna:compute echo %h":           "node001",
		"clush -R exec -Nw @luna-tag:gpu echo %h | sort":    "login1\nlogin2",
		"/usr/lib/luna/clustershell-groups luna-state list": strings.Join(state.All, " "),
	} {
		if got := h.run("sh", "-euc", command); got != want {
			t.Errorf("%s prints %q, want %q", command, got, want)
		}
	}
	const noHead = "LUNA_SOCKET=/tmp/missing "
	for _, command := range []string{
		"nodeset -f @luna:typo", "nodeset -f @luna-tag:typo", "nodeset -f @luna-state:node001",
		noHead + "nodeset -f @luna:compute", noHead + "nodeset -s luna-tag -l", noHead + "clush -R exec -w node001 -x @luna-tag:gpu true",
	} {
		if out, err := h.Run(t.Context(), "sh", "-c", command); err == nil {
			t.Errorf("%s succeeds with %q", command, out)
		}
	}
	h.run("sh", "-euc", "luna node delete 'login[1-3]'; luna group delete login,empty")
}
