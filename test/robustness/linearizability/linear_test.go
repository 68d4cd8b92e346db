package linearizability

import (
	"cmp"
	"flag"
	"os"
	"testing"
	"time"

	"github.com/anishathalye/porcupine"

	"sigrun/internal/base/rng"
	"sigrun/internal/testkit"
	"sigrun/test/harness"
	"sigrun/test/robustness/models"
	"sigrun/test/robustness/variants"
)

var (
	seeds    = flag.Int("seeds", 0, "histories of each kind; the default depends on the make target")
	seedFlag = flag.Uint64("seed", 0, "the first seed; the default is 1, or a new one with SIGRUN_TESTS=all")
)

const (
	clients    = 8
	keyOps     = 200 // operations per client
	groupOps   = 60
	manySeeds  = 200         // if the whole fault matrix is wanted
	checkLimit = time.Minute // to explain one history
)

func start(t *testing.T, edits ...variants.Edit) *testkit.Server {
	if len(edits) > 0 {
		variants.Use(t, edits...)
	}
	s := testkit.StartSigrun(t, "--io-threads", "4")
	if s.Dial(t).InfoInt("sigrun_loops_active") != 4 {
		t.Fatal("the server does not use four loops")
	}
	return s
}

// seedCount is -seeds, or else the usual number, which is all if the whole fault matrix is wanted.
func seedCount(all int) int { return cmp.Or(*seeds, harness.Repeats(3, 20, all)) }

func firstSeed(t *testing.T) uint64 {
	seed := uint64(1)
	if testkit.All() {
		seed = rng.NewRandom().Uint64n(1 << 40)
	}
	seed = cmp.Or(*seedFlag, seed)
	t.Logf("-seed %d", seed)
	return seed
}

// kind is a kind of history.
type kind struct {
	model porcupine.Model
	work  func(c *client)
	after func(c *client) // alone, when all others are done
}

var (
	keys = kind{
		model: models.KeyModel, work: func(c *client) { c.keyCalls(keyOps) }, after: (*client).readAfterExpiry,
	}
	groups = kind{model: groupModel, work: func(c *client) { c.groupCalls(groupOps) }, after: (*client).readAll}
)

// readAfterExpiry reads each key once every time to live has passed.
func (c *client) readAfterExpiry() {
	time.Sleep((maxTTL + 1) * time.Millisecond)
	for key := range keyCount {
		c.keyCall(models.Call{Op: models.Get, Key: key})
	}
}

// record makes one history on an empty server.
func (k kind) record(t *testing.T, s *testkit.Server, seed uint64) []porcupine.Operation {
	s.Do("FLUSHALL")
	began := time.Now()
	history := together(t, s, seed, clients, k.work)
	shift := int64(time.Since(began))
	for _, o := range together(t, s, seed, 1, k.after) {
		o.Call, o.Return = o.Call+shift, o.Return+shift
		history = append(history, o)
	}
	return history
}

// mustHold fails the test if a history cannot be explained, and leaves a page that
// shows it.
func (k kind) mustHold(t *testing.T, s *testkit.Server, seeds int) {
	first := firstSeed(t)
	for i := range seeds {
		seed := first + uint64(i)
		result, info := porcupine.CheckOperationsVerbose(k.model, k.record(t, s, seed), checkLimit)
		if result == porcupine.Ok {
			continue
		}
		page, err := os.CreateTemp("", "sigrun-linear-*.html")
		testkit.NoError(t, err)
		testkit.NoError(t, porcupine.Visualize(k.model, info, page))
		testkit.NoError(t, page.Close())
		t.Fatalf("seed %d: linearizability check = %s, want Ok; see %s", seed, result, page.Name())
	}
}

func TestKeys(t *testing.T)  { keys.mustHold(t, start(t), seedCount(manySeeds)) }
func TestGroup(t *testing.T) { groups.mustHold(t, start(t), seedCount(manySeeds)) }

// TestPeer shows that the models are right: the real server fits them.
func TestPeer(t *testing.T) {
	s := testkit.StartPeer(t)
	keys.mustHold(t, s, min(3, seedCount(manySeeds)))
	groups.mustHold(t, s, min(3, seedCount(manySeeds)))
}

// TestControlWatch: without the check of WATCH the histories cannot be explained.
func TestControlWatch(t *testing.T) {
	s := start(t, variants.BlindExec...)
	first := firstSeed(t)
	for i := range 100 {
		history := groups.record(t, s, first+uint64(i))
		if porcupine.CheckOperationsTimeout(groupModel, history, checkLimit) == porcupine.Illegal {
			return
		}
	}
	t.Error("100 histories passed, although the server's EXEC ignores WATCH")
}

// TestControlModel: the model of a group knows right from wrong.
func TestControlModel(t *testing.T) {
	setBoth := []action{{kind: actSet, value: 1}, {kind: actSet, key: 1, value: 1}}
	getBoth := []action{{kind: actGet}, {kind: actGet, key: 1}}
	half := []porcupine.Operation{
		{ClientId: 0, Input: setBoth, Output: []int64{0, 0}, Call: 0, Return: 50},
		{ClientId: 1, Input: getBoth, Output: []int64{1, 0}, Call: 10, Return: 20},
	}
	if porcupine.CheckOperations(groupModel, half) {
		t.Error("the model accepted a read of half a transaction")
	}
}
