package main

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"time"

	"github.com/clustervision/luna/boot"
	"github.com/clustervision/luna/inventory"
	"github.com/clustervision/luna/plan"
	"github.com/clustervision/luna/test/kit"
	"github.com/clustervision/luna/test/site"
)

// installer sends the requests of a booting node.
type installer struct {
	head        *site.Head
	node, token string
}

func newInstaller(h *site.Head, inv *inventory.Inventory, n *inventory.Node) installer {
	cluster, _ := inv.Cluster()
	token := boot.Token{Kind: boot.NodeToken, Node: n.ID, Boots: inv.FinishedBoots(n.ID), Machine: inv.StoredStatus(n.ID).Machine}
	return installer{h, n.Name, token.String(cluster.Secrets)}
}

// install fetches the plan, and reports the end of the installation.
func (i installer) install(ctx context.Context, last plan.Report) error {
	last.Number = 2
	if err := i.report(ctx, plan.Report{Stage: plan.StageRequest, Version: last.Version, Run: last.Run, Number: 1}); err != nil {
		return err
	}
	fetch := func() error { return i.send(ctx, http.MethodGet, "/plan", nil) }
	if err := site.Until(ctx, time.Minute, "the head sends a plan", fetch); err != nil { // an overloaded head refuses
		return err
	}
	return i.report(ctx, last)
}

func (i installer) report(ctx context.Context, r plan.Report) error {
	body, err := json.Marshal(r)
	if err != nil {
		return err
	}
	return i.send(ctx, http.MethodPost, "/status", body)
}

func (i installer) send(ctx context.Context, method, path string, body []byte) error {
	url := fmt.Sprintf("http://%s:7050%s?node=%s", i.head.Addr, path, i.node)
	req, err := http.NewRequestWithContext(ctx, method, url, bytes.NewReader(body))
	if err != nil {
		return err
	}
	req.Header.Set("Authorization", "Bearer "+i.token)
	resp, err := kit.Installer(i.head.Do).RoundTrip(req)
	if err != nil {
		return err
	}
	defer resp.Body.Close()
	answer, err := io.ReadAll(resp.Body)
	if resp.StatusCode >= http.StatusMultipleChoices {
		return fmt.Errorf("the head answers %s with %s: %s", url, resp.Status, answer)
	}
	return err
}
