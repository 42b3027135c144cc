package agent

import (
	"context"
	"time"

	"github.com/clustervision/luna/agent/hostlog"
	"github.com/clustervision/luna/agent/mesh"
	"github.com/clustervision/luna/agent/server"
	"github.com/clustervision/luna/api"
	"github.com/clustervision/luna/inventory"
)

// logTimeout limits the wait for the log of a remote head.
const logTimeout = 5 * time.Second

// logs provides the logs of the heads for luna cluster report.
type logs struct {
	mesh   *mesh.Mesh
	recent *hostlog.Recent
}

var _ server.ReportBackend = backend{}

// HeadLog also asks a head that gossip does not reach, because the fault can be in gossip.
func (l logs) HeadLog(ctx context.Context, h *inventory.Head) (api.HeadLog, error) {
	if h != nil && h.Name != l.mesh.Name {
		ctx, cancel := context.WithTimeout(ctx, logTimeout)
		defer cancel()
		return l.mesh.ClientOf(h).HeadLog(ctx)
	}
	log := api.HeadLog{System: hostlog.System(), Recent: l.recent.String()}
	var err error
	if log.Journal, err = hostlog.Journal(ctx); err != nil {
		log.NoJournal = err.Error()
	}
	return log, nil
}
