package server

import (
	"log/slog"
	"slices"
	"strings"

	"github.com/clustervision/luna/agent/config"
)

// The tests with a real head are in package server_test, because the agent imports this package.

var (
	UsedByHeads = usedByHeads
	OverviewOf  = overviewOf
)

func (p Permission) Pattern() string { return p.pattern() }

// Permissions lists the permission of every registered operation, sorted by path.
func Permissions() []Permission {
	s := &Server{Config: &config.Config{Logger: slog.New(slog.DiscardHandler)}}
	s.Handler()
	slices.SortStableFunc(s.mux.permissions, func(a, b Permission) int { return strings.Compare(a.Path, b.Path) })
	return s.mux.permissions
}
