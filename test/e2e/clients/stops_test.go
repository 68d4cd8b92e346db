//go:build clients

package clients

import (
	"maps"
	"slices"
	"strings"
	"testing"

	"sigrun/internal/net/client"
	"sigrun/internal/testkit"
)

// stoppers has what stops the world for an application. The jobs of all others must never do so.
var stoppers = map[string]string{}

// stopCounts adds up how often an application has stopped the world, by command. All scripts count as "script".
type stopCounts struct {
	total map[string]int64
	known map[string]int64 // what the server had counted at the last look
}

// read adds the stops since the last look.
func (c *stopCounts) read(t *testing.T, s *testkit.Server) {
	before := c.known
	c.skip(t, s)
	if c.total == nil {
		c.total = map[string]int64{}
	}
	for name, n := range c.known {
		if n > before[name] {
			c.total[name] += n - before[name]
		}
	}
}

// skip leaves out the stops since the last look, which a fault has caused.
func (c *stopCounts) skip(t *testing.T, s *testkit.Server) {
	admin := dialAdmin(t, s)
	defer admin.Close()
	info := client.ParseInfo(admin.MustDo("INFO", "sigrun").Text)
	c.known = map[string]int64{}
	for field := range info {
		if !strings.HasPrefix(field, "sigrun_stopper") {
			continue
		}
		switch who := info.Parts(field); {
		case who["cause"] == "script":
			t.Logf("%s is open because %s", who["name"], who["why"])
			c.known["script"] += who.Int("stops")
		// A subscription stops the world only if it races with a message, so its count is a matter of chance.
		case who["cause"] != "report" && !strings.HasSuffix(who["name"], "subscribe"):
			c.known[who["name"]] += who.Int("stops")
		}
	}
}

func (c *stopCounts) expect(t *testing.T, names string) {
	if !slices.Equal(slices.Sorted(maps.Keys(c.total)), strings.Fields(names)) {
		t.Errorf("the world was stopped by %v, want only %q", c.total, names)
	}
}
