package container

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"testing"

	"sigrun/internal/testkit"
)

// TestCompressedData has data that fits only while it stays compressed, at the advised maxmemory.
func TestCompressedData(t *testing.T) {
	needCgroups(t)
	z := size{128 * mb, 50}
	both := []cell{{"counters-and-queues", countersAndQueues}, {"index", restartWithIndex}, {"huge-value", hugeValue}}
	playAll(t, z, allKeysLRU, append(both, cell{"hashes-in-turn", hashes.inTurn}))
	playAll(t, z, noEviction, append(both,
		cell{"hashes-in-turn", hashes.inTurn}, cell{"hashes-at-once", hashes.atOnce},
		cell{"lists-at-once", longLists.atOnce}, cell{"streams-at-once", shortStreams.atOnce},
		cell{"bitmaps-in-turn", bitmaps.inTurn}, cell{"growing-lists-at-once", growingLists.atOnce},
		cell{"script-in-group", scriptInGroup}, cell{"expiring-fields", expiringFields(4000, 100)},
		cell{"expiring-fields-of-many", expiringFields(60_000, 8)},
		cell{"turned-off", compressionTurnedOff}, cell{"large-strings", largeStrings},
		cell{"large-elements", largeElements},
	))
}

// shape is a kind of value. All values together take more than the container, unless they are compressed.
type shape struct {
	values int
	create func(n int) [][]string
	edits  func(n int) [][]string
}

func keyOf(n int) string { return "key:" + strconv.Itoa(n) }

// prose returns about 330 bytes that shrink to an eighth.
func prose(n int) string { return strings.Repeat(testkit.Document(n % 50)[:110], 3) + strconv.Itoa(n) }

// lineOf returns a command for value n that ends with count times the result of element.
func lineOf(name string, n, count int, element func(i int) []string) [][]string {
	line := []string{name, keyOf(n)}
	for i := range count {
		line = append(line, element(n*count+i)...)
	}
	return [][]string{line}
}

func element(i int) []string { return []string{prose(i)} }

var (
	hashes = shape{4000,
		func(n int) [][]string {
			return lineOf("HSET", n, 100, func(i int) []string { return []string{strconv.Itoa(i), prose(i)} })
		},
		func(n int) [][]string { return [][]string{{"HSET", keyOf(n), "seen", "1"}} },
	}
	longLists = shape{700,
		func(n int) [][]string { return lineOf("RPUSH", n, 800, element) },
		func(n int) (edits [][]string) {
			for i := 0; i < 800; i += 20 {
				edits = append(edits, []string{"LSET", keyOf(n), strconv.Itoa(i), "x"})
			}
			return edits
		},
	}
	// growingLists become too long to be compressed as a whole.
	growingLists = shape{2000,
		func(n int) [][]string { return lineOf("RPUSH", n, 188, element) },
		func(n int) [][]string { return lineOf("RPUSH", n, 10, element) },
	}
	shortStreams = shape{45_000,
		func(n int) [][]string {
			return [][]string{{"XADD", keyOf(n), "1", "body", strings.Repeat(prose(n), 10)}}
		},
		func(n int) [][]string { return [][]string{{"XADD", keyOf(n), "2", "body", "x"}} },
	}
	// bitmaps are far larger than the commands that make them.
	bitmaps = shape{600,
		func(n int) [][]string { return [][]string{{"SETBIT", keyOf(n), "7", "1"}} },
		func(n int) [][]string { return [][]string{{"SETBIT", keyOf(n), "4000000", "1"}} },
	}
	leaderboards = shape{3000,
		func(n int) [][]string {
			return lineOf("ZADD", n, 100, func(i int) []string { return []string{strconv.Itoa(i % 100), prose(i)} })
		},
		nil,
	}
)

// mustWrite sends the commands for the numbers below count. Each has to succeed.
func mustWrite(c *testkit.Client, tr *trial, count int, commands func(n int) [][]string) {
	var batch [][]string
	for n, size := 0, 0; n < count; n++ {
		for _, line := range commands(n) {
			batch, size = append(batch, line), size+len(line)
		}
		if size < 2000 && n < count-1 {
			continue
		}
		replies := c.Pipeline(batch...)
		if i := slices.IndexFunc(replies, testkit.Reply.IsError); i >= 0 {
			tr.Fatalf("%s, near value %d of %d: %s", batch[i][0], n, count, replies[i].Text)
		}
		batch, size = nil, 0
	}
}

func (sh shape) inTurn(tr *trial) {
	sh.play(tr, func(s *server) { mustWrite(s.ordinary, tr, sh.values, sh.edits) })
}

func (sh shape) atOnce(tr *trial) {
	sh.play(tr, func(s *server) {
		s.ordinary.MustDo("MULTI")
		mustWrite(s.ordinary, tr, sh.values, sh.edits)
		if replies := s.ordinary.MustDo("EXEC").Elems; slices.ContainsFunc(replies, testkit.Reply.IsError) {
			tr.Error("a command of the transaction has failed")
		}
	})
}

// play edits all values while a replica is stopped. That replica, and the next start, get the edits without a pause.
func (sh shape) play(tr *trial, edit func(*server)) {
	s, replica := tr.start(aof.setting), tr.start()
	mustWrite(s.ordinary, tr, sh.values, sh.create)
	replica.ReplicaOf(s.Port)
	replica.AwaitOffsetOf(s.Node)
	s.AwaitSaves()
	s.Do("BGREWRITEAOF")
	s.AwaitSaves()
	replica.Process.Pause()
	edit(s)
	replica.Process.Resume()
	s.expectCopy(replica)
	s.expectRestart(aof, sh.values)
}

// expectRestart kills the server, and checks that it comes back with the same data, which has that many keys.
func (s *server) expectRestart(f format, keys int) {
	digest := f.persisted(s)
	s.Kill()
	s.Restart()
	s.ordinary = s.connect()
	s.expectDigest(digest)
	if got := s.count(); got != keys {
		s.tr.Errorf("%d of %d keys are left", got, keys)
	}
}

// expiringFields makes hashes plain for good, with a command that maxmemory does not stop.
func expiringFields(values, fields int) func(*trial) {
	return shape{values,
		func(n int) [][]string {
			return lineOf("HSET", n, fields, func(i int) []string { return []string{strconv.Itoa(i), prose(i)} })
		},
		func(n int) [][]string {
			return [][]string{{"HEXPIRE", keyOf(n), "99999", "FIELDS", "1", strconv.Itoa(fields * n)}}
		},
	}.untilRefused
}

// untilRefused fills the container with one transaction, whose client has to get the reply.
func (sh shape) untilRefused(tr *trial) {
	s := tr.start(aof.setting)
	mustWrite(s.ordinary, tr, sh.values, sh.create)
	s.ordinary.MustDo("MULTI")
	mustWrite(s.ordinary, tr, sh.values, sh.edits)
	replies := s.ordinary.MustDo("EXEC").Elems
	if i := slices.IndexFunc(replies, testkit.Reply.IsError); i <= 0 || replies[i].Cause() != "OOM" {
		tr.Errorf("the first error is reply %d, %v; want success and then OOM", i, replies[max(i, 0)])
	}
	s.expectRestart(aof, sh.values)
	s.expectRestart(rdb, sh.values)
}

func scriptInGroup(tr *trial) {
	const trim = "for i = 0, ARGV[1] - 1 do server.call('ZREMRANGEBYSCORE', 'key:' .. i, 0, 0) end"
	g, s := startGroup(tr)
	leader := s.ordinary
	mustWrite(leader, tr, leaderboards.values, leaderboards.create)
	leader.MustDo("EVAL", trim, "0", strconv.Itoa(leaderboards.values))
	g.Converge()
	follower := g.Followers()[0]
	follower.Kill()
	follower.Restart()
	g.Converge()
}

// countersAndQueues hides all that can be compressed in a few of very many keys.
func countersAndQueues(tr *trial) {
	const counters, queues, jobs = 800_000, 8, 8 * 45_000
	s := tr.start()
	mustWrite(s.ordinary, tr, counters, func(n int) [][]string { return [][]string{{"INCR", keyOf(n)}} })
	mustWrite(s.ordinary, tr, jobs/10, func(n int) [][]string {
		push := lineOf("RPUSH", n, 10, element)
		push[0][1] = fmt.Sprint("queue:", n%queues)
		return push
	})
	s.Await("the end of eviction", func() bool { // the housekeeper goes on where the last write has run out of time
		return s.Number("sigrun_memory_data_bytes") <= s.Number("maxmemory")
	})
	keys := counters + queues
	if evicted := s.Number("evicted_keys"); evicted > counters/100 {
		tr.Errorf("%d keys were evicted, although all fit", evicted)
	} else {
		keys -= evicted
	}
	for range 3 {
		s.expectRestart(rdb, keys)
	}
}

// restartWithIndex has an index that takes a good part of maxmemory, where a load first puts plain values.
func restartWithIndex(tr *trial) {
	const documents = 60_000
	s := tr.start(aof.setting)
	s.Run("FT.CREATE i PREFIX 1 key: SCHEMA id TAG n NUMERIC SORTABLE title TEXT")
	mustWrite(s.ordinary, tr, documents, func(n int) [][]string {
		return [][]string{{
			"HSET", keyOf(n), "id", fmt.Sprintf("%x", n*7919), "n", strconv.Itoa(n), "title", fmt.Sprint("word w", n),
			"body", strings.Repeat(prose(n), 4),
		}}
	})
	keys := s.count()
	for _, how := range []string{"from the keys", "from saved content"} {
		s.AwaitSaves()
		s.expectRestart(aof, keys)
		if reply := s.Ask("FT.SEARCH i word LIMIT 0 0"); reply.IsError() || int(reply.Elems[0].Int()) != keys {
			tr.Errorf("%s: a search for all %d documents gets %v", how, keys, reply)
		}
		if log := s.Process.Log(); strings.Contains(log, "is incomplete") {
			tr.Errorf("%s: the index was given up", how)
		}
		s.AwaitSaves()
		s.Do("SAVE")
	}
}

// compressionTurnedOff keeps the values compressed that have no room, and so needs compression to load them.
func compressionTurnedOff(tr *trial) {
	s := tr.start()
	mustWrite(s.ordinary, tr, hashes.values, hashes.create)
	digest := rdb.persisted(s)
	s.Kill()
	s.Restart("value-compression no")
	s.ordinary = s.connect()
	s.expectDigest(digest)
}

// largeStrings makes much garbage while the AOF is read.
func largeStrings(tr *trial) {
	const count = 200
	s := tr.start(aof.setting, "auto-aof-rewrite-percentage 0")
	for n := range count {
		s.ordinary.MustDo("SET", keyOf(n), strings.Repeat(prose(n), 3000))
	}
	for range 3 {
		s.expectRestart(aof, count)
	}
}

// largeElements saves a value of few elements that takes most of maxmemory.
func largeElements(tr *trial) {
	s := tr.start()
	for _, add := range [][]string{{"HSET", "k"}, {"ZADD", "k"}} {
		s.ordinary.MustDo("DEL", "k")
		for n := range 65 {
			s.ordinary.MustDo(append(add, strconv.Itoa(n), noise(900_000)+strconv.Itoa(n))...)
		}
		s.Expect("+OK", "SAVE")
		s.Kill()
		s.Restart()
		s.ordinary = s.connect()
		s.Expect(":1", "EXISTS", "k")
	}
}

// hugeValue writes more than maxmemory at once, which must cost the other clients nothing.
func hugeValue(tr *trial) {
	s := tr.start("maxmemory 10mb")
	s.add(5*mb, valueSize)
	defer s.keepsKeys()()
	huge := strings.Repeat(noise(mb), 20)
	s.Expect("-OOM", "SET", "huge", huge)
	s.Expect("-OOM", "EVAL", "return server.call('SET', 'huge', ARGV[1])", "0", huge)
	s.Expect("+OK", "SET", s.ordinary.MustDo("RANDOMKEY").Text, "small")
}
