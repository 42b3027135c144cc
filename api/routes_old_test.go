package api

import (
	"net/http"
	"strings"
	"testing"
)

func TestOldFieldsNeedAnAdmin(t *testing.T) {
	h := newFullHead(t)
	for _, body := range []string{`{"tag":["a"]}`, `{"untag":["a"]}`, `{"addresses":[{"interface":"BOOTIF","addr":"10.30.7.7"}]}`} {
		if status, answer, _ := h.ask(RoleOperator, "PATCH", "/v1/nodes/node001", body); status != http.StatusForbidden {
			t.Errorf("%s of an operator: %d %s", body, status, answer)
		}
		status, answer, audit := h.ask(RoleAdmin, "PATCH", "/v1/nodes/node001", body)
		if status != http.StatusOK || strings.Count(audit, "objects=node/node001 result=ok") != 1 {
			t.Errorf("%s of an admin: %d %s, audit log %q", body, status, answer, audit)
		}
	}
}
