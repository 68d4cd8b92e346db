package bus

import (
	"strings"
	"testing"

	"sigrun/internal/config"
	"sigrun/internal/testkit"
)

func TestEmptyReplicaTakesOverOnlyIfAskedTo(t *testing.T) {
	for options, want := range map[string]bool{
		"":                                     false,
		"--cluster-empty-replica-failover yes": true,
		"--cluster-empty-replica-failover yes --cluster-replica-no-failover if-empty": false,
	} {
		cfg, err := config.Load(strings.Fields(options), config.Options{})
		testkit.NoError(t, err)
		if s := settingsOf(cfg, 1); s.EmptyFailover != want || s.NoFailover {
			t.Errorf("%q: got %+v, want EmptyFailover to be %v", options, s, want)
		}
	}
}
