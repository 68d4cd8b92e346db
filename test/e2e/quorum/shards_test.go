package quorum

import (
	"fmt"
	"net"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"sigrun/internal/testkit"
	"sigrun/test/harness"
	"sigrun/test/harness/workload"
)

// With two shards, the first of these keys is at the coordinator, and the second is not.
const lowKey, highKey = "b", "a"

// startShards starts groups that are in no cluster yet, as a slow and parallel test.
func startShards(t *testing.T, groups, members int, settings ...string) *harness.Shards {
	testkit.Slow(t)
	t.Parallel()
	return harness.StartShards(t, groups, members, settings...)
}

// fill writes so many keys to a shard that has all slots.
func fill(n *harness.Node, keys, size int) {
	n.Do("EVAL", "for i = 1, ARGV[1] do server.call('SET', 'key:' .. i, string.rep('v', ARGV[2])) end", "0",
		strconv.Itoa(keys), strconv.Itoa(size))
}

// expectError checks that a command line fails with a message that has a part.
func expectError(n *harness.Node, line, part string) {
	n.T().Helper()
	if reply := n.Ask(line); !reply.IsError() || !strings.Contains(reply.Text, part) {
		n.T().Fatalf("%s: got %v, want an error with %q", line, reply, part)
	}
}

// counter increments a key through any changes of the cluster, as a cluster client would.
type counter struct {
	key            string
	acked, inDoubt atomic.Int64
	seeds          []string
	addr           string
}

// run increments until stop is set. Each reply must account for all earlier ones.
func (c *counter) run(t *testing.T, stop *atomic.Bool) {
	var conn *testkit.Client
	for tries := 0; !stop.Load(); tries++ {
		if conn == nil {
			socket, err := net.Dial("tcp", c.addr)
			if err != nil {
				c.addr = c.seeds[tries%len(c.seeds)]
				continue
			}
			conn = testkit.NewClient(t, socket)
		}
		reply, err := conn.TryDo("INCR", c.key)
		switch words := strings.Fields(reply.Text); {
		case err != nil:
			c.inDoubt.Add(1)
		case !reply.IsError():
			if acked := c.acked.Add(1); reply.Int() < acked || reply.Int() > acked+c.inDoubt.Load() {
				t.Errorf("%s = %d, want %d acknowledged increments plus at most %d in doubt",
					c.key, reply.Int(), acked, c.inDoubt.Load())
				return
			}
			continue
		case words[0] == "MOVED":
			c.addr = words[2]
		case words[0] != "TRYAGAIN":
			t.Errorf("INCR %s: %v", c.key, reply)
			return
		}
		conn.Close()
		conn = nil
	}
}

// count runs counters in many slots while f runs. f can wait until each has been incremented again.
func count(t *testing.T, s *harness.Shards, f func(awaitProgress func())) {
	var seeds []string
	for _, m := range s.Groups[0].Members {
		seeds = append(seeds, m.Public.Addr)
	}
	var stop atomic.Bool
	var running sync.WaitGroup
	defer running.Wait()
	defer stop.Store(true)
	var all []*counter
	for i := range 6 {
		c := &counter{key: fmt.Sprint("counter:", i*i), seeds: seeds, addr: seeds[0]}
		all = append(all, c)
		running.Go(func() { c.run(t, &stop) })
	}
	awaitProgress := func() {
		for _, c := range all {
			before := c.acked.Load()
			harness.Await(t, "a write to "+c.key, func() bool { return c.acked.Load() > before || t.Failed() })
		}
	}
	awaitProgress()
	f(awaitProgress)
	awaitProgress()
}

func TestClusterGrowsAndShrinksUnderWrites(t *testing.T) {
	t.Parallel()
	s := harness.StartShards(t, 3, 1)
	s.Coordinator().Expect("-CLUSTERDOWN", "SET", lowKey, "v")
	s.Add()
	fill(s.Coordinator(), 3000, 100)
	count(t, s, func(awaitProgress func()) {
		s.Add(1, 2)
		for i, want := range []int{5462, 5461, 5461} {
			s.Leader(i).ExpectNumber("shard_slots", want)
		}
		awaitProgress()
		s.Remove(1)
		awaitProgress()
		s.Add(1) // a removed group can come back
		s.Remove(2)
	})
	if keys := s.Keys(); keys != 3006 {
		t.Errorf("the shards serve %d keys, want 3006", keys)
	}
	removed := s.Leader(2)
	removed.Expect("-MOVED ", "GET", lowKey)
	removed.Await("the sweep", func() bool { return removed.Number("sigrun_data_bytes") < 50_000 })
}

func TestLeadersDieDuringMoves(t *testing.T) {
	s := startShards(t, 2, 3, "rdb-key-save-delay 200")
	s.Add()
	fill(s.Coordinator(), 4000, 100)
	count(t, s, func(func()) {
		s.BeginAdding(1)
		for _, g := range []*harness.Group{s.Groups[1], s.Groups[0]} {
			s.Coordinator().Await("a move", func() bool {
				info := s.Coordinator().Info("shards")
				return info["shard_open_move"] != "0" || info["shard_slots_to_move"] == "0"
			})
			replaceLeader(g)
		}
		s.AwaitMoves()
	})
	if keys := s.Keys(); keys != 4006 {
		t.Errorf("the shards serve %d keys, want 4006", keys)
	}
	for _, g := range s.Groups {
		harness.Await(t, "equal data on all members", g.Agree)
	}
}

func TestAllKindsOfDataMove(t *testing.T) {
	s := startShards(t, 2, 1, "cluster-databases 16")
	s.Add()
	const tag = "{" + highKey + "}"
	load := workload.NewForSlot(t, tag)
	load.Write(s.Coordinator())
	load.WriteLarge(s.Coordinator())
	before := s.Coordinator().Digest()
	s.Add(1)
	if got := s.Leader(1).Digest(); got != before {
		t.Errorf("the digest has changed from %s to %s", before, got)
	}
	s.Coordinator().Await("the sweep", func() bool { return strings.Trim(s.Coordinator().Digest(), "0") == "" })
}

func TestRecordOutlastsSnapshotsAndRestarts(t *testing.T) {
	s := startShards(t, 2, 1, "quorum-timeout 500")
	s.Add(1)
	s.Do("SET", lowKey, "low")
	s.Do("SET", highKey, "high")
	takeSnapshot(s.Groups[0].Leader())
	for _, g := range s.Groups {
		restartAll(g)
	}
	s.Coordinator().Expect("$3\r\nlow", "GET", lowKey)
	s.Coordinator().Expect("-MOVED 15495 "+s.Groups[1].Members[0].Public.Addr, "GET", highKey)
	s.Leader(1).Expect("$4\r\nhigh", "GET", highKey)

	m := s.Groups[1].Members[0]
	m.Kill()
	s.Coordinator().AwaitReply("QUORUM SHARD LIST", "$4\r\ndown")
	s.Coordinator().Expect("+OK", "SET", lowKey, "still here")
	if !s.Coordinator().Shows("CLUSTER INFO", "cluster_state:ok") ||
		!s.Coordinator().Shows("INFO shards", "shard 2 is down") {
		t.Errorf("want cluster_state:ok with shard 2 down, got %s", s.Coordinator().Ask("INFO shards").Text)
	}
}

func TestClientsOfAMovingSlot(t *testing.T) {
	s := startShards(t, 2, 1)
	s.Add(1)
	coordinator, target := s.Coordinator(), s.Groups[1].Members[0].Public.Addr
	blocked, watcher := coordinator.Dial(), coordinator.Dial()
	subscriber, cache := coordinator.Dial(), coordinator.Dial()
	blocked.Send("BLPOP", lowKey, "0")
	watcher.MustDo("WATCH", lowKey)
	subscriber.MustDo("SSUBSCRIBE", lowKey)
	cache.Hello(3)
	cache.MustDo("CLIENT", "TRACKING", "ON")
	cache.MustDo("GET", lowKey)
	coordinator.AwaitField("blocked_clients", "1")

	s.Move(lowKey, 1)
	s.AwaitMoves()
	for c, want := range map[*testkit.Client]string{
		blocked: "-MOVED 3300 " + target, subscriber: "sunsubscribe", cache: "invalidate\r\n_",
	} {
		if reply, err := c.ReceiveAny(); err != nil || !strings.Contains(string(reply.Raw), want) {
			t.Errorf("got %q and %v, want %q", reply.Raw, err, want)
		}
	}
	if got := watcher.Pipeline([]string{"MULTI"}, []string{"PING"}, []string{"EXEC"})[2]; !got.Nil {
		t.Errorf("EXEC after its watched key has moved = %v, want nil", got)
	}
}

func TestCopiesOfAMoveCauseNoEvents(t *testing.T) {
	s := startShards(t, 2, 1, "notify-keyspace-events EA")
	s.Add(1)
	s.Do("SET", lowKey, "v")
	subscriber := s.Leader(1).Dial()
	subscriber.MustDo("PSUBSCRIBE", "__keyevent@0__:*")
	s.Move(lowKey, 1)
	s.AwaitMoves()
	s.Do("APPEND", lowKey, "w")
	if first, err := subscriber.ReceiveAny(); err != nil || first.Elems[2].Text != "__keyevent@0__:append" {
		t.Errorf("the first event is %v, error %v, want append", first, err)
	}
}

func TestFlushCancelsAMove(t *testing.T) {
	s := startShards(t, 2, 1)
	s.Add(1)
	coordinator := s.Coordinator()
	coordinator.Do("SET", lowKey, "v")
	coordinator.Do("CONFIG", "SET", "rdb-key-save-delay", "100000000")
	s.Move(lowKey, 1)
	coordinator.AwaitField("rdb_bgsave_in_progress", "1")
	coordinator.Do("FLUSHALL")
	coordinator.Do("CONFIG", "SET", "rdb-key-save-delay", "0")
	s.AwaitMoves()
	coordinator.ExpectNumber("shard_moves_cancelled", 1)
	s.Leader(1).Expect("$-1", "GET", lowKey)
}

func TestMessagesReachAllShards(t *testing.T) {
	s := startShards(t, 3, 1)
	s.Add(1, 2)
	var subscribers []*testkit.Client
	for i := range s.Groups {
		subscribers = append(subscribers, s.Leader(i).Dial())
		subscribers[i].MustDo("SUBSCRIBE", "news")
	}
	const messages = 50
	for i := range messages {
		s.Leader(1).Do("PUBLISH", "news", strconv.Itoa(i))
	}
	s.Leader(1).Do("EVAL", "server.call('PUBLISH', 'news', ARGV[1])", "0", strconv.Itoa(messages))
	for shard, c := range subscribers {
		for i := range messages + 1 {
			if got, err := c.ReceiveAny(); err != nil || got.Elems[2].Text != strconv.Itoa(i) {
				t.Fatalf("shard %d got %v, error %v, want message %d", shard+1, got, err, i)
			}
		}
	}
}

func TestUncommittedChangesStayInTheirShard(t *testing.T) {
	testkit.Slow(t)
	testkit.NeedModule(t, "search")
	t.Parallel()
	k := harness.Sharded
	s := harness.ShardsOf(t, harness.StartGroup(t, k, k, k), harness.StartGroup(t, k))
	s.Add(1)
	leader, other := s.Groups[0].Leader(), s.Leader(1)
	subscriber, publisher, creator := other.Dial(), leader.Dial(), leader.Dial()
	subscriber.MustDo("SUBSCRIBE", "news")
	resume := withoutMajority(s.Groups[0], leader)
	publisher.Send("PUBLISH", "news", "late")
	creator.Send("FT.CREATE", "ix", "SCHEMA", "t", "TEXT")
	leader.AwaitReply("INFO commandstats", "cmdstat_publish")
	leader.AwaitField("blocked_clients", "1")
	for range 20 { // each is a round trip with a commit, in which a leak would overtake it
		other.Do("PUBLISH", "news", "early")
		if got, _ := subscriber.ReceiveAny(); got.Elems[2].Text != "early" || other.Shows("FT._LIST", "ix") {
			t.Fatalf("an uncommitted change has arrived: %v", got)
		}
	}
	resume()
	if got, err := subscriber.ReceiveAny(); got.Elems[2].Text != "late" {
		t.Errorf("got %v, error %v, want the message %q", got, err, "late")
	}
	other.AwaitReply("FT._LIST", "ix")
}

func TestSettingsAndUsersAreThoseOfTheCoordinator(t *testing.T) {
	s := startShards(t, 3, 1)
	s.Add(1)
	s.Leader(1).Expect("+OK", "CONFIG", "SET", "maxmemory", "1gb")
	s.Leader(1).Expect("+OK", "ACL", "SETUSER", "ada", "on", ">secret", "+get", "~*")
	expectError(s.Leader(1), "CONFIG SET maxmemory much", "maxmemory")
	s.Add(2)
	for i := range s.Groups {
		s.Leader(i).ExpectNumber("maxmemory", 1<<30)
		s.Leader(i).Dial().MustDo("AUTH", "ada", "secret")
	}
	s.Leader(2).Expect(":1", "ACL", "DELUSER", "ada")
	s.Leader(1).Expect("$-1", "ACL", "GETUSER", "ada")

	// The links between the shards need no user, and no place among the clients.
	admin := s.Coordinator().Dial()
	admin.MustDo("ACL", "SETUSER", "admin", "on", ">secret", "+@all", "~*", "&*")
	admin.MustDo("AUTH", "admin", "secret")
	admin.MustDo("ACL", "SETUSER", "default", "off")
	admin.MustDo("CLIENT", "KILL", "TYPE", "normal")
	admin.MustDo("ACL", "SETUSER", "default", "on")
	expectError(s.Coordinator(), "QUORUM STATUS {}", "only for the links")
	expectError(s.Coordinator(), "QUORUM RECORD {}", "only from a primary")
}

func TestChangesWhileAShardIsDown(t *testing.T) {
	s := startShards(t, 2, 1, "quorum-timeout 300")
	s.Add(1)
	coordinator, other := s.Groups[0].Members[0], s.Groups[1].Members[0]
	other.Kill()
	expectError(coordinator.Node, "CONFIG SET maxmemory 1gb", "have yet to confirm it: 2 (")
	other.Restart()
	other.AwaitField("maxmemory", "1073741824")

	coordinator.Kill()
	s.Groups[1].Leader()
	expectError(other.Node, "CONFIG SET maxmemory 2gb", "Nothing has changed")
	other.ExpectNumber("maxmemory", 1<<30)
	other.Expect("+OK", "SET", highKey, "v")
}

func TestSearchAndFunctionsSpanTheShards(t *testing.T) {
	testkit.NeedModule(t, "search")
	s := startShards(t, 2, 1, "cluster-databases 2")
	s.Add()
	coordinator := s.Coordinator()
	coordinator.Do("FUNCTION", "LOAD", "#!lua name=lib\nserver.register_function('one', function() return 1 end)")
	coordinator.Run("FT.CREATE before PREFIX 1 doc: SCHEMA n NUMERIC")
	for i := range 100 {
		coordinator.Run("HSET doc:%d n %d", i, i)
	}
	s.BeginAdding(1)
	countAll := func(n *harness.Node, index string) {
		t.Helper()
		if got := n.Run("FT.SEARCH %s * LIMIT 0 0", index).Elems[0].Int(); got != 100 {
			t.Fatalf("the index %s finds %d documents, want 100", index, got)
		}
	}
	coordinator.Await("the move", func() bool {
		countAll(coordinator, "before")
		return coordinator.Field("shard_slots_to_move") == "0"
	})
	s.AwaitMoves()
	other := s.Leader(1)
	other.Expect(":1", "FCALL", "one", "0")
	countAll(other, "before")
	other.Run("FT.CREATE after PREFIX 1 doc: SCHEMA n NUMERIC")
	countAll(coordinator, "after")
	scored := []string{"FT.SEARCH", "after", "*", "WITHSCORES"}
	for _, reply := range other.Dial().Pipeline([]string{"MULTI"}, scored, scored, []string{"EXEC"})[3].Elems[:2] {
		if reply.IsError() || reply.Elems[0].Int() != 100 {
			t.Errorf("a search in a transaction = %v, want 100 documents", reply)
		}
	}

	coordinator.Run("ACL SETUSER limited on nopass +@all ~other:*")
	limited := coordinator.Dial()
	limited.MustDo("AUTH", "limited", "any")
	if reply := limited.Do("FT.SEARCH", "after", "*"); !reply.IsError() {
		t.Errorf("a user without access to the keys finds %v, want an error", reply)
	}
}

func TestShardWithoutSlotsDoesNotDenyAnIndex(t *testing.T) {
	testkit.NeedModule(t, "search")
	s := startShards(t, 2, 1)
	s.Add()
	s.Coordinator().Run("FT.CREATE books SCHEMA year NUMERIC")
	s.Coordinator().Run("QUORUM SHARD PAUSE 3600")
	s.BeginAdding(1)
	s.Leader(1).AwaitField("shard_id", "2")
	for _, line := range []string{"FT.SEARCH books *", "FT.INFO books", "FT.CREATE books SCHEMA title TEXT"} {
		if reply := s.Leader(1).Dial().Do(strings.Fields(line)...); !strings.HasPrefix(reply.Text, "CLUSTERDOWN") {
			t.Errorf("%s = %v, want CLUSTERDOWN", line, reply)
		}
	}
}

func TestReturningGroupDropsItsOldDefinitions(t *testing.T) {
	testkit.NeedModule(t, "search")
	s := startShards(t, 2, 1)
	s.Add(1)
	coordinator, returning := s.Coordinator(), s.Leader(1)
	const library = "#!lua name=%s\nserver.register_function('version', function() return %d end)"
	returning.Do("FUNCTION", "LOAD", fmt.Sprintf(library, "old", 1))
	coordinator.Run("FT.CREATE changed SCHEMA old NUMERIC")
	coordinator.Run("FT.CREATE dropped SCHEMA old NUMERIC")
	s.Do("HSET", highKey, "new", "1")
	s.Remove(1)

	coordinator.Do("FUNCTION", "LOAD", fmt.Sprintf(library, "new", 2))
	coordinator.Run("FT.DROPINDEX changed")
	coordinator.Run("FT.DROPINDEX dropped")
	coordinator.Run("FT.CREATE changed SCHEMA new NUMERIC")
	s.Add(1)
	returning.Expect(":2", "FCALL", "version", "0")
	returning.Expect("*1\r\n", "FT._LIST")
	coordinator.Expect("*1\r\n:1", "FT.SEARCH", "changed", "@new:[1 1]", "LIMIT", "0", "0")
}

func TestMistakesChangeNoCluster(t *testing.T) {
	t.Parallel()
	start := func(k harness.Kind, settings ...string) *harness.Member {
		m := harness.PlanGroup(t, k).Members[0]
		m.Start(settings...)
		return m
	}
	mistakes := map[string]*harness.Member{
		"the same quorum-secret":         start(harness.Sharded, "quorum-secret "+strings.Repeat("x", 32)),
		"needs quorum-members, cluster-": start(harness.Sigrun),
		"needs cluster-enabled yes and":  start(harness.Sigrun, "cluster-enabled yes"),
		"the same cluster-databases":     start(harness.Sharded, "cluster-databases 2"),
		"Raise maxmemory":                start(harness.Sharded, "maxmemory 1mb"),
		"Remove it there first":          start(harness.Sharded),
	}
	s := harness.StartShards(t, 2, 1)
	s.Add()
	coordinator := s.Coordinator()
	fill(coordinator, 4000, 1000)
	for _, m := range mistakes {
		m.AwaitField("role", "master")
	}
	mistakes["Remove it there first"].Expect("+OK", "QUORUM", "SHARD", "ADD")

	good := s.Groups[1].Members[0].Listed
	for part, m := range mistakes {
		expectError(coordinator, "QUORUM SHARD ADD "+good+" "+m.Listed, part)
	}
	for line, part := range map[string]string{
		"QUORUM SHARD ADD 127.0.0.1:1@" + harness.FreePort(t):      "Check that the group is running",
		"QUORUM SHARD ADD nonsense":                                "host:port",
		"QUORUM SHARD REMOVE " + s.Groups[0].Members[0].Listed:     "cannot be removed",
		"QUORUM SHARD REMOVE " + good:                              "no shard has a member",
		"QUORUM SHARD PAUSE -1":                                    "out of range",
		"QUORUM SHARD SPLIT":                                       "syntax error",
		"CLUSTER MIGRATESLOTS SLOTSRANGE 0 1 NODE " + harness.Host: "syntax error",
	} {
		expectError(coordinator, line, part)
	}
	coordinator.ExpectNumber("shard_map_version", 1)
	s.Leader(1).ExpectNumber("shard_id", 0)
}

func TestShardIsNotRemovedIfItsDataWouldNotFit(t *testing.T) {
	s := startShards(t, 2, 1)
	s.Add()
	fill(s.Coordinator(), 8000, 1000)
	s.Add(1)
	s.Coordinator().Await("the sweep", func() bool { return s.Coordinator().Number("sigrun_data_bytes") < 6<<20 })
	s.Coordinator().Run("CONFIG SET maxmemory %d", 7<<20)
	expectError(s.Leader(1), "QUORUM SHARD REMOVE "+s.Groups[1].Members[0].Listed, "Raise maxmemory")
	s.Coordinator().Run("CONFIG SET maxmemory 0")
	s.Remove(1)
}

func TestPauseHoldsMovesBack(t *testing.T) {
	s := startShards(t, 2, 1)
	s.Add()
	s.Coordinator().Run("QUORUM SHARD PAUSE 3600")
	s.BeginAdding(1)
	s.Coordinator().AwaitReply("INFO shards", "shard2:state=active")
	s.Leader(1).Run("QUORUM SHARD PAUSE 1") // must not shorten the earlier pause
	list := s.Coordinator().Ask("QUORUM SHARD LIST")
	paused, _ := list.Get("paused-ms")
	if move, _ := list.Get("move"); paused.Int() < 3e6 || !move.Nil {
		t.Fatalf("QUORUM SHARD LIST = %v, want paused-ms >= 3000000 and no move", list)
	}
	s.Leader(1).Run("QUORUM SHARD PAUSE 0")
	s.AwaitMoves()
}

func TestSingleGroupBecomesACluster(t *testing.T) {
	testkit.Slow(t)
	g := startThree(t)
	fill(g.Leader().Node, 1000, 10)
	second := harness.StartGroup(t, harness.Sharded.With("cluster-databases 16"))
	add := "QUORUM SHARD ADD " + second.Members[0].Listed
	for _, m := range slices.Backward(g.Members) {
		expectError(g.Leader().Node, add, "quorum-sharded yes")
		m.Shutdown()
		m.Restart("cluster-enabled yes", "quorum-sharded yes", "cluster-databases 16", "cluster-cross-slot yes")
		g.Settle()
		leader := g.Leader()
		leader.Do("MSET", lowKey, m.Listed, highKey, m.Listed)
		leader.Try("SWAPDB", "1", "2") // only a leader without cluster-enabled takes it
		g.Converge()
	}
	s := harness.ShardsOf(t, g, second)
	expectError(s.Coordinator(), add, "Set cluster-cross-slot no")
	s.Coordinator().Run("CONFIG SET cluster-cross-slot no")
	s.Add(1)
	if keys := s.Keys(); keys != 1002 {
		t.Errorf("the shards serve %d keys, want 1002", keys)
	}

	m := g.Followers()[0]
	m.Kill()
	m.Restart("cluster-enabled no", "quorum-sharded no")
	harness.Await(t, "the end of a member that would serve all slots", m.Process.Exited)
	if !strings.Contains(m.Process.Log(), "each member needs cluster-enabled yes") {
		t.Errorf("want the log to ask for cluster-enabled yes, got:\n%s", m.Process.Log())
	}
}

func TestCoordinatorAloneMayAllowCommandsAcrossSlots(t *testing.T) {
	s := startShards(t, 2, 1, "cluster-cross-slot yes")
	s.Coordinator().Expect("+OK", "QUORUM", "SHARD", "ADD")
	s.Coordinator().Expect("+OK", "MSET", lowKey, "low", highKey, "high")
	expectError(s.Coordinator(), "QUORUM SHARD ADD "+s.Groups[1].Members[0].Listed, "Set cluster-cross-slot no")
}

func TestColdValuesMove(t *testing.T) {
	testkit.Slow(t)
	t.Parallel()
	var groups []*harness.Group
	for range 2 {
		groups = append(groups, harness.StartGroup(t, harness.Sharded.With("maxmemory 16mb", "tier-dir "+t.TempDir())))
	}
	s := harness.ShardsOf(t, groups...)
	s.Add()
	const keys = 4000
	value := func(i int) string { return strings.Repeat(fmt.Sprintf("%08x", i*2654435761), 1024) }
	var commands [][]string
	for i := range keys {
		commands = append(commands, []string{"SET", fmt.Sprint("{", highKey, "}", i), value(i)})
	}
	s.Coordinator().Client().Pipeline(commands...)
	s.Add(1)
	target := s.Leader(1)
	for i := 0; i < keys; i += 7 {
		if got := target.Do("GET", fmt.Sprint("{", highKey, "}", i)).Text; got != value(i) {
			t.Fatalf("key %d = %.40q, want %.40q", i, got, value(i))
		}
	}
	if target.Number("tier_plain_bytes") == 0 {
		t.Error("the target's tier_plain_bytes = 0, want cold values")
	}
}

func TestSlotStaysWhileMigrateSendsItsKey(t *testing.T) {
	s := startShards(t, 2, 1)
	s.Add(1)
	s.Do("SET", lowKey, "v")
	remote := harness.Sigrun.Start(t)
	remote.Run("CLIENT PAUSE 600000 WRITE")
	migrating := s.Coordinator().Dial()
	migrating.Send("MIGRATE", "127.0.0.1", remote.Port, lowKey, "0", "600000")
	remote.AwaitField("blocked_clients", "1")
	s.Move(lowKey, 1)
	s.Coordinator().AwaitReply("QUORUM SHARD LIST", "the slots have changed")
	remote.Run("CLIENT UNPAUSE")
	s.AwaitMoves()
	s.Leader(1).Expect(":0", "EXISTS", lowKey)
	remote.Expect(":1", "EXISTS", lowKey)
}

func TestIdleClusterCountsNoCommands(t *testing.T) {
	s := startShards(t, 2, 1)
	s.Add(1)
	coordinator := s.Coordinator()
	coordinator.Run("CONFIG RESETSTAT")
	var info testkit.Info
	coordinator.Await("a status", func() bool {
		info = coordinator.Info("everything")
		return info["cmdstat_quorum|status"] != ""
	})
	counted := 0
	for name, line := range info {
		if strings.HasPrefix(name, "cmdstat_") && name != "cmdstat_quorum|status" {
			calls, _, _ := strings.Cut(strings.TrimPrefix(line, "calls="), ",")
			n, _ := strconv.Atoi(calls)
			counted += n
		}
	}
	if total := info["total_commands_processed"]; total != strconv.Itoa(counted) {
		t.Errorf("total_commands_processed = %s, want the %d sent by clients", total, counted)
	}
}
