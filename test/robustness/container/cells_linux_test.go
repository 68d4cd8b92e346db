package container

import (
	"flag"
	"fmt"
	"slices"
	"strings"
	"testing"

	"sigrun/internal/testkit"
	"sigrun/test/harness"
)

var (
	limitFlag = flag.Int("limit", 0, "the container's limit in MiB, instead of the usual sizes")
	shareFlag = flag.Int("share", 0, "maxmemory in percent of the limit, instead of the usual sizes")
)

var (
	usualSize = size{256 * mb, 70}
	allSizes  = []size{usualSize, {256 * mb, 80}, {1024 * mb, 83}, {1024 * mb, 90}}
	policies  = []string{noEviction, allKeysLRU}
)

// cell is an event that a server must live through.
type cell struct {
	name string
	play func(*trial)
}

var cells = []cell{
	{"steady", steady},
	{"sizes", changingSizes},
	{"unset", unset},
	{"index", index},
	{"snapshot", snapshot},
	{"rewrite", rewrite},
	{"stall", stalledDisk},
	{"bulk", bulkWriter},
	{"tier", tier},
	{"sync", slowSync},
	{"frozen", frozenReplica},
	{"stalled-replicas", stalledReplicas},
	{"resync", resync},
	{"quorum", quorum},
	{"follower", frozenFollower},
	{"rejoin", rejoin},
	{"writers", manyWriters},
	{"growing", growingWrites},
	{"readers", slowReaders},
	{"subscribers", stalledSubscribers},
	{"fanout", fanOut},
	{"conns", plainConnections},
	{"tls", tlsConnections},
	{"pipeline", wholePipelines},
	{"senders", manyPipelines},
	{"watch", watchers},
	{"blocked", blockedClients},
	{"tracking", trackedKeys},
	{"records", recordsOfCommands},
	{"restore", expandingPayloads},
	{"strangers", strangers},
	{"uploads", stalledUploads},
	{"transaction", largeTransaction},
	{"commands", heavyCommands},
	{"scripts", heavyScripts},
	{"recalls", recallingScript},
	{"everything", everything},
}

// sample is what runs under -short. These cells are quick, and their outcome does not depend on the machine's speed.
var sample = map[string][]string{
	noEviction: {"snapshot", "restart-aof"},
	allKeysLRU: {"readers", "unset"},
}

// usualPolicy leaves the other policy of some slow cells to `make test-all`. That keeps a plain `go test` within its
// time limit.
var usualPolicy = map[string]string{
	"quorum": noEviction, "tls": noEviction, "sync": noEviction, "bulk": noEviction,
	"follower": allKeysLRU, "conns": allKeysLRU, "subscribers": allKeysLRU, "tier": allKeysLRU,
	"stalled-replicas": allKeysLRU, "rejoin": noEviction, "transaction": noEviction, "uploads": allKeysLRU,
	"watch": noEviction, "blocked": noEviction, "records": noEviction,
	"restore": noEviction, "tracking": allKeysLRU, "writers": allKeysLRU, "growing": allKeysLRU,
}

// skipAboveLevel skips a cell that is too much for this run.
func skipAboveLevel(t *testing.T, policy, name string) {
	if !slices.Contains(sample[policy], name) {
		testkit.Slow(t)
	}
	if usual, isSlow := usualPolicy[name]; isSlow && usual != policy {
		testkit.Long(t, "the cell runs under the other policy")
	}
}

func sizes() []size {
	chosen := usualSize
	if *limitFlag > 0 {
		chosen.limit = *limitFlag * mb
	}
	if *shareFlag > 0 {
		chosen.share = *shareFlag
	}
	if testkit.Exhaustive() && *limitFlag+*shareFlag == 0 {
		return allSizes
	}
	return []size{chosen}
}

// running lets two cells run at a time, whatever the number of cores. They mostly wait for their own pace, but each may
// take gigabytes of memory and disk.
var running = make(chan struct{}, 2)

// playAll runs cells as subtests, under a policy.
func playAll(t *testing.T, z size, policy string, cells []cell) {
	t.Run(policy, func(t *testing.T) {
		for _, c := range cells {
			t.Run(c.name, func(t *testing.T) {
				skipAboveLevel(t, policy, c.name)
				t.Parallel()
				running <- struct{}{}
				t.Cleanup(func() { <-running })
				tr := &trial{TB: t, size: z, policy: policy}
				tr.play(c.play)
			})
		}
	})
}

// TestCells takes a full server through each event.
func TestCells(t *testing.T) {
	needCgroups(t)
	for _, z := range sizes() {
		t.Run(z.String(), func(t *testing.T) {
			for _, policy := range policies {
				playAll(t, z, policy, cells)
			}
		})
	}
}

// TestKillIsNoticed is the control. It shows that the kernel enforces the limit, and that a kill fails a cell.
func TestKillIsNoticed(t *testing.T) {
	needCgroups(t)
	harness.Need(t, harness.Sigrun)
	scope := harness.NewScope(t.TempDir())
	tooHigh := fmt.Sprint("memory-limit ", 16*usualSize.limit)
	tr := &trial{TB: scope, size: usualSize, policy: noEviction, settings: []string{tooHigh}}

	ended := harness.Try(func() { tr.play(unset) })
	if verdict := scope.Close(); verdict == nil || !strings.Contains(verdict.Error(), killedMessage) {
		t.Errorf("no kill was noticed: the cell has ended with %v, and its verdict is %v", ended, verdict)
	}
}
