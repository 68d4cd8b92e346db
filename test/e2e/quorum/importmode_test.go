package quorum

import (
	"fmt"
	"strings"
	"testing"

	"sigrun/internal/testkit"
	"sigrun/test/harness"
)

// importSource returns a connection that sees expired keys.
func importSource(n *harness.Node) *testkit.Client {
	c := n.Dial()
	c.MustDo("CLIENT", "IMPORT-SOURCE", "ON")
	return c
}

// expiredKeys names what importExpired writes.
var expiredKeys = []string{"{" + highKey + "}counter", "{" + highKey + "}hash"}

// importExpired writes a counter and a hash field that have expired long ago, as a lagging stream would.
func importExpired(n *harness.Node) {
	c := importSource(n)
	c.MustDo("SET", expiredKeys[0], "0", "PXAT", "1000")
	c.MustDo("HSETEX", expiredKeys[1], "PXAT", "1000", "FIELDS", "1", "f", "0")
}

// incrementExpired increments what importExpired has written. Only the source of the import may see it.
func incrementExpired(t *testing.T, n *harness.Node, want int64) {
	t.Helper()
	n.Expect("$-1", "GET", expiredKeys[0])
	n.Expect("$-1", "HGET", expiredKeys[1], "f")
	c := importSource(n)
	for _, command := range [][]string{{"INCR", expiredKeys[0]}, {"HINCRBY", expiredKeys[1], "f", "1"}} {
		if got := c.MustDo(command...).Int(); got != want {
			t.Fatalf("%q = %d, want %d", command, got, want)
		}
	}
}

func TestImportModeOutlastsLeaders(t *testing.T) {
	testkit.Slow(t)
	g := startThree(t)
	g.Followers()[0].Public.Run("CONFIG SET import-mode yes")
	importExpired(g.Followers()[0].Public)
	incrementExpired(t, g.Followers()[0].Public, 1)
	incrementExpired(t, replaceLeader(g).Public, 2)
	for _, m := range g.Members {
		takeSnapshot(m)
	}
	restartAll(g)
	incrementExpired(t, g.Leader().Public, 3)
	g.Converge()

	g.Leader().Run("CONFIG SET import-mode no")
	g.Leader().AwaitReply("DBSIZE", ":0")
}

func TestImportModeHoldsOnAllShards(t *testing.T) {
	s := startShards(t, 2, 3)
	s.Add()
	s.Coordinator().Run("CONFIG SET import-mode yes")
	importExpired(s.Coordinator())
	s.Add(1)
	incrementExpired(t, s.Leader(1), 1)
	incrementExpired(t, replaceLeader(s.Groups[1]).Node, 2)

	s.Leader(1).Run("CONFIG SET import-mode no")
	s.Leader(1).AwaitReply("DBSIZE", ":0")
}

func TestImportModeCompressesAndOffloads(t *testing.T) {
	for field, settings := range map[string][]string{
		"sigrun_compressed_values": nil,
		"tier_values":              {"tier-dir tier", "value-compression no"},
	} {
		t.Run(field, func(t *testing.T) {
			testkit.Slow(t)
			g := startThree(t, append(settings, "maxmemory 12mb", "maxmemory-policy allkeys-lru")...)
			g.Leader().Run("CONFIG SET import-mode yes")
			c := importSource(g.Leader().Node)
			const batches, batchSize = 20, 500
			value := strings.Repeat("v", 2000)
			for i := range batches {
				var batch [][]string
				for j := range batchSize {
					batch = append(batch, []string{"SET", fmt.Sprint(i, ":", j), value, "PXAT", "1000"})
				}
				c.Pipeline(batch...)
			}
			g.Converge()
			for _, m := range g.Members {
				m.Expect(fmt.Sprint(":", batches*batchSize), "DBSIZE")
				m.Await(field, func() bool { return m.Number(field) > 0 })
			}
		})
	}
}

func TestImportModeMakesRoomForALargeWrite(t *testing.T) {
	testkit.NeedModule(t, "bloom")
	testkit.Slow(t)
	t.Parallel()
	k := harness.Sigrun.With("maxmemory 32mb", "maxmemory-policy allkeys-lru", "import-mode yes", "tier-dir tier")
	leader := harness.StartGroup(t, k).Leader()
	fill(leader.Node, 6000, 4000)
	leader.Expect("+OK", "BF.RESERVE", "filter", "0.01", "17000000") // about 20 MB
	leader.Expect(":6001", "DBSIZE")
}
