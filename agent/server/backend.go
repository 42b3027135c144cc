package server

import (
	"context"
	"encoding/json"

	"github.com/clustervision/luna/api"
	"github.com/clustervision/luna/node/filesync"
)

// Backend is the head behind the handler. Each part of package agent implements one or more of the interfaces.
type Backend interface {
	StateBackend
	StatusBackend
	LifecycleBackend
	AuthorityBackend
	HeadBackend
	ImageBackend
	PowerBackend
	ConsoleBackend
	ExportBackend
	SwitchBackend
	EventBackend
	DiagnosisBackend
	DoctorBackend
	WebBackend
	BMCFactsBackend
	BriefStatesBackend
	ConnectBackend
	ContentsBackend
	PortBackend
	RedeployBackend
	ReportBackend
	TestBackend
	TreeBackend
	TurnBackend
	UploadBackend
	filesync.Recorder
	MetricsBackend
}

// MetricsBackend provides metrics for monitoring.
type MetricsBackend interface {
	// Metrics returns the metrics of the local head in the text format of Prometheus.
	Metrics(ctx context.Context) ([]byte, error)
}

// SwitchBackend reads the bridge tables of the switches.
type SwitchBackend interface {
	// MACs lists the MAC addresses on the ports of the switches.
	MACs(ctx context.Context) ([]api.PortMAC, error)
	// Tables returns the tables of the switches that the local head polls, for a remote head.
	Tables(ctx context.Context) (json.RawMessage, error)
}
