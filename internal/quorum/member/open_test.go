package member

import (
	"strings"
	"testing"

	"sigrun/internal/config"
	"sigrun/internal/quorum"
	"sigrun/internal/testkit"
)

type settings map[config.ID]string

func (s settings) store(t *testing.T) *config.Store {
	cfg := config.New(config.Options{})
	for id, text := range s {
		testkit.NoError(t, cfg.Assign(id, text))
	}
	return cfg
}

func TestLinkPort(t *testing.T) {
	for _, c := range []struct {
		settings settings
		members  string
		want     int
	}{
		{settings{}, "a:6379 b:6379", 16379},
		{settings{config.Port: "7002"}, "a:7001@81 a:7002@82", 82},
		{settings{config.Port: "7002", config.QuorumPort: "90"}, "a:7001@81 a:7002@82", 90},
		{settings{config.Port: "7003"}, "a:7001@81 a:7002@82", 17003},
		{settings{config.TLSPort: "7001"}, "a:7001@81 a:7002@82", 81},
		{settings{config.Port: "0", config.TLSPort: "7003"}, "a:7001", 17003},
	} {
		members, err := quorum.ParseMembers(strings.Fields(c.members))
		testkit.NoError(t, err)
		if got := linkPort(c.settings.store(t), members); got != c.want {
			t.Errorf("linkPort(%+v) = %d, want %d", c, got, c.want)
		}
	}
}

func TestSnapshotDue(t *testing.T) {
	for _, c := range []struct {
		percentage       string
		growth, snapshot int64
		want             bool
	}{
		{"100", 1000, 0, false},
		{"100", 1001, 0, true},
		{"50", 1999, 4000, false},
		{"50", 2000, 4000, true},
		{"0", 3999, 4000, false},
		{"0", 4000, 4000, true},
	} {
		cfg := settings{config.AutoAOFRewriteMinSize: "1000", config.AutoAOFRewritePercentage: c.percentage}.store(t)
		if got := snapshotDue(cfg, c.growth, c.snapshot); got != c.want {
			t.Errorf("snapshotDue(%+v) = %v, want %v", c, got, c.want)
		}
	}
}
