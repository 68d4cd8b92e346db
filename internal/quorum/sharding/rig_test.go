package sharding_test

import (
	"fmt"
	"strconv"
	"strings"
	"testing"

	"go.uber.org/goleak"

	"sigrun/internal/base/hashslot"
	"sigrun/internal/base/version"
	"sigrun/internal/config"
	"sigrun/internal/exec"
	"sigrun/internal/exec/exectest"
	"sigrun/internal/quorum"
	"sigrun/internal/quorum/recovery"
	"sigrun/internal/quorum/sharding"
	"sigrun/internal/quorum/shards"
	"sigrun/internal/server"
	"sigrun/internal/sys/logs"
	"sigrun/internal/sys/vfs"
	"sigrun/internal/testkit"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

// group is a quorum group with one member, which runs in the test's process and keeps its files in memory.
type group struct {
	*sharding.Service
	t      *testing.T
	addr   quorum.Addr
	name   string
	client *testkit.Client
}

// absentGroup returns a group that can be named in a map, and never answers.
func absentGroup(t *testing.T) *group {
	addr, err := quorum.ParseAddr(fmt.Sprintf("127.0.0.1:%d@%d", testkit.FreePort(t), testkit.FreePort(t)))
	testkit.NoError(t, err)
	return &group{t: t, addr: addr, name: "absent"}
}

// startGroup returns a group that has a leader and is in no cluster. Its timeout is too long to pass in a test.
func startGroup(t *testing.T) *group {
	g, files := absentGroup(t), vfs.NewMem()
	cfg := config.New(config.Options{
		FS: config.Files(files), WorkDir: "/", Version: version.Valkey, Memory: server.Memory,
	})
	for id, text := range map[config.ID]string{
		config.Port: strconv.Itoa(g.addr.Port), config.Bind: "127.0.0.1", config.Save: "", config.IOThreads: "1",
		config.ClusterEnabled: "yes", config.ClusterDatabases: "2", config.QuorumSharded: "yes",
		config.QuorumMembers: g.addr.String(), config.QuorumSecret: strings.Repeat("s", 32),
		config.QuorumTimeout: "60000",
	} {
		testkit.NoError(t, cfg.Assign(id, text))
	}
	s, err := server.Start(server.Options{
		Config: cfg, FS: files,
		Logf: func(_ logs.Level, format string, args ...any) { t.Log(g.addr, fmt.Sprintf(format, args...)) },
		Exit: func(code int) { t.Errorf("the server exits with %d, want it to keep running", code) },
	})
	testkit.NoError(t, err)
	t.Cleanup(func() { testkit.NoError(t, s.Close()) })
	testkit.Eventually(t, "a leader", func() bool {
		status, _ := s.Group().Status()
		g.name = recovery.Origin(status.Group)
		return status.Served
	})
	g.Service, g.client = s.Sharding(), testkit.Dial(t, g.addr.Client())
	return g
}

// slotsOf returns the slots of the space-separated keys.
func slotsOf(keys string) (slots shards.SlotSet) {
	for key := range strings.FieldsSeq(keys) {
		slots.Add(hashslot.Slot([]byte(key)))
	}
	return slots
}

// The IDs of the shards in the tests' cluster. Its coordinator is absent, so only a test changes the map.
const (
	sourceID shards.ID = 2
	targetID shards.ID = 3
)

// theMove takes the slot of the key "moves" from the source to the target.
var theMove = shards.Move{Number: 5, Source: sourceID, Target: targetID, Slots: slotsOf("moves")}

// mapDuringMove returns a map in which theMove is open. The source also has the slot of the key "stays".
func mapDuringMove(source, target *group) *shards.Map {
	m := &shards.Map{Cluster: "test", Version: theMove.Number, LastID: targetID, Move: theMove}
	own := slotsOf("moves stays")
	slots := []shards.SlotSet{*hashslot.All().Without(&own), own, {}}
	for i, g := range []*group{absentGroup(source.t), source, target} {
		m.Shards = append(m.Shards, shards.Shard{
			ID: shards.ID(i + 1), Group: g.name, Members: []quorum.Addr{g.addr}, State: shards.Active,
			Slots: slots[i], Goal: slots[i],
		})
	}
	return m
}

// withoutMove returns a copy of m with another version and no open move.
func withoutMove(m shards.Map, version uint64) *shards.Map {
	m.Version, m.Move = version, shards.Move{}
	return &m
}

// recordOf returns the record of a shard that has made no step in any move.
func recordOf(id shards.ID, m *shards.Map) *shards.Record {
	return &shards.Record{Shard: id, Slots: m.Shard(id).Slots, Map: m, CoordinatorGroup: m.Shards[0].Group}
}

// fill makes the group serve all slots, and stores the space-separated keys.
func (g *group) fill(keys string) {
	g.LeadWith(shards.Standalone())
	for key := range strings.FieldsSeq(keys) {
		g.client.MustDo("SET", key, "1")
	}
}

// stored counts the keys in the slot of key, even if they are hidden.
func (g *group) stored(key string) (n int) {
	g.Background.StopTheWorld(func(w *exec.World) { n = w.Tx.HashSlots().Total(hashslot.Slot([]byte(key))) })
	return n
}

func (g *group) awaitPhase(want shards.Phase) {
	g.t.Helper()
	testkit.Eventually(g.t, "the phase "+string(want), func() bool { return g.Current().Step.Phase == want })
}

// expect runs a command line, whose reply has to contain want.
func (g *group) expect(line, want string) {
	g.t.Helper()
	exectest.Contains(g.t, line, testkit.Show(g.client.Do(strings.Fields(line)...)), want)
}
