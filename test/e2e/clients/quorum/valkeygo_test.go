package quorum

import (
	"testing"

	"github.com/valkey-io/valkey-go"

	"sigrun/internal/testkit"
)

func TestValkeyGo(t *testing.T) { checkLibrary(t, valkeyGo) }

// valkeyGo leaves it to the library to notice a cluster.
func valkeyGo(t *testing.T, m mode, addrs []string) func(string) (int64, error) {
	options := valkey.ClientOption{InitAddress: addrs}
	if m == sentinelMode {
		options.Sentinel.MasterSet = "mymaster"
	}
	c, err := valkey.NewClient(options)
	testkit.NoError(t, err)
	t.Cleanup(c.Close)
	if inCluster := c.Mode() == valkey.ClientModeCluster; inCluster != (m == clusterMode) {
		t.Fatalf("the library has chosen the mode %s instead of %s", c.Mode(), m)
	}
	return func(member string) (int64, error) {
		if err := c.Do(t.Context(), c.B().Sadd().Key("set").Member(member).Build()).Error(); err != nil {
			return 0, err
		}
		return c.Do(t.Context(), c.B().Scard().Key("set").Build()).AsInt64()
	}
}
