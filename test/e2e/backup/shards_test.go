package backup

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"sigrun/internal/testkit"
	"sigrun/test/harness"
)

// trails is a model of writes to a cluster. Each of some slots has a list of the numbers from 1 on, and a key that
// repeats the last one. So a restore shows if it has lost, repeated or torn a transaction.
type trails struct {
	*tool
	sent [12][]time.Time // when each number was sent, per trail
}

const extendTrail = "redis.call('SET', KEYS[2], redis.call('RPUSH', KEYS[1], ARGV[1])) return 1"

func trailKeys(trail int) []string {
	return []string{fmt.Sprintf("{%d}trail", trail), fmt.Sprintf("{%d}last", trail)}
}

// extend asks the leaders in turn, until one of them runs the transaction.
func extend(leaders []*testkit.Client, keys []string, number int) error {
	for i := 0; ; i++ {
		reply, err := leaders[i%len(leaders)].TryDo("EVAL", extendTrail, "2", keys[0], keys[1], strconv.Itoa(number))
		if err != nil || !reply.IsError() {
			return err
		}
		if code, _, _ := strings.Cut(reply.Text, " "); code != "MOVED" && code != "TRYAGAIN" && code != "CLUSTERDOWN" {
			return errors.New(reply.Text)
		}
	}
}

// during extends all trails in turn while f runs.
func (m *trails) during(s *harness.Shards, f func()) {
	var leaders []*testkit.Client
	for i := range s.Groups {
		leaders = append(leaders, s.Leader(i).Dial())
	}
	running, stop := context.WithCancel(m.Context())
	var writer sync.WaitGroup
	defer writer.Wait()
	defer stop()
	writer.Go(func() {
		for running.Err() == nil {
			for i := range m.sent {
				m.sent[i] = append(m.sent[i], time.Now())
				if err := extend(leaders, trailKeys(i), len(m.sent[i])); err != nil {
					m.Errorf("trail %d: %v", i, err)
					return
				}
			}
			time.Sleep(5 * time.Millisecond) // leaves time for the other tests
		}
	})
	f()
}

// lengths checks that each trail is a prefix of its history, and returns how long each is.
func (m *trails) lengths(do func(args ...string) testkit.Reply) (lengths []int) {
	m.Helper()
	for i := range m.sent {
		keys := trailKeys(i)
		trail := do("LRANGE", keys[0], "0", "-1").Elems
		for at, number := range trail {
			if number.Text != strconv.Itoa(at+1) {
				m.Fatalf("%s has %s at index %d", keys[0], number.Text, at)
			}
		}
		if last, _ := strconv.Atoi(do("GET", keys[1]).Text); last != len(trail) {
			m.Fatalf("%s is %d, and the trail has %d numbers", keys[1], last, len(trail))
		}
		lengths = append(lengths, len(trail))
	}
	return lengths
}

// sentBefore returns how many numbers of each trail were sent before a time.
func (m *trails) sentBefore(limit time.Time) (counts []int) {
	for _, times := range m.sent {
		count, _ := slices.BinarySearchFunc(times, limit, time.Time.Compare)
		counts = append(counts, count)
	}
	return counts
}

// restoreInto restores a point, and checks that the server has all the still keys and a prefix of each trail.
func (m *trails) restoreInto(spare *harness.Node, args ...string) (lengths []int) {
	m.Helper()
	m.restore(append(args, "--target", spare.Addr, "--replace")...).ends(0, "Restored")
	if got := len(spare.Do("KEYS", "still:*").Elems); got != stillKeys {
		m.Fatalf("restore %q: %d of %d keys are back", args, got, stillKeys)
	}
	return m.lengths(spare.Do)
}

func (m *trails) wantAll(lengths []int) {
	m.Helper()
	if want := m.sentBefore(time.Now()); !slices.Equal(lengths, want) {
		m.Fatalf("the trails have %v numbers, want %v", lengths, want)
	}
}

// stillKeys are written once, to all kinds of slots.
const stillKeys = 500

// startCoordinator starts three groups, of which the first is a cluster with the still keys.
func startCoordinator(t *tool) *harness.Shards {
	s := harness.StartShards(t, 3, 1, "repl-timestamps yes")
	s.Add()
	for i := range stillKeys {
		s.Coordinator().Run("SET still:%d v", i)
	}
	return s
}

func TestBackupWhileSlotsMove(test *testing.T) {
	testkit.Slow(test)
	t := newTool(test)
	m, s := &trails{tool: t}, startCoordinator(t)
	s.Coordinator().Run("CONFIG SET rdb-key-save-delay 2000")
	var began time.Time
	m.during(s, func() {
		s.BeginAdding(1, 2)
		s.Coordinator().Await("a move", func() bool {
			info := s.Coordinator().Info("shards")
			return info["shard_open_move"] != "0" || info["shard_slots_to_move"] == "0"
		})
		began = time.Now()
		t.backup(s.Leader(2).Addr).ends(0, "Backed up")
	})
	for i, got := range m.restoreInto(harness.Sigrun.Start(t)) {
		if answered := m.sentBefore(began)[i] - 1; got < answered {
			t.Errorf("trail %d has %d numbers, and %d were answered before the backup", i, got, answered)
		}
	}
}

func TestLostShardComesBackFromItsBackup(test *testing.T) {
	testkit.Slow(test)
	t := newTool(test)
	s := startCoordinator(t)
	s.Add(1, 2)
	s.Remove(1) // so the shards' numbers are not their places in the backup
	t.backup(s.Coordinator().Addr).ends(0, "Backed up")
	s.Coordinator().Run("QUORUM SHARD PAUSE 3600")
	s.BeginAdding(1)
	t.restore("--target", s.Coordinator().Addr, "--replace").ends(1, "is moving slots")

	lost := s.Groups[2].Members[0]
	t.restore("--shard", "2", "--dir", t.TempDir()).ends(1, "has no shard 2")
	for _, try := range [][2]string{{"1", "slots of shard 3"}, {"3", "+OK"}} {
		lost.Kill()
		lost.Wipe()
		t.restore("--shard", try[0], "--dir", lost.Dir, "--replace").ends(0, "")
		lost.Restart()
		s.Leader(2).AwaitReply("QUORUM RECOVER ACCEPT-DATA-LOSS", try[1])
	}
	harness.Await(t, "all keys", func() bool { return s.Keys() == stillKeys })
}

func TestUndoFlushAllOfACluster(test *testing.T) {
	testkit.Slow(test)
	t := newTool(test)
	m, s := &trails{tool: t}, startCoordinator(t)
	archiver := t.followAnew(s.Coordinator().Addr)
	m.during(s, func() {
		s.BeginAdding(1, 2)
		archiver.Await("Backed up", 3)
		s.AwaitMoves()
	})
	for i := range s.Groups {
		s.Leader(i).Run("FLUSHALL")
	}
	archiver.stop()

	args := []string{"--target", s.Leader(1).Addr}
	for _, line := range t.log("--command", "flushall") {
		args = append(args, "--before", line.position)
	}
	t.restore(args...).ends(0, "Restored")
	m.wantAll(m.lengths(s.Do))
	if got := s.Keys(); got != int64(stillKeys+2*len(m.sent)) {
		t.Errorf("the cluster has %d keys, want %d", got, stillKeys+2*len(m.sent))
	}
	t.verify("--until", "latest").ends(0, "replays its segments")
}

func TestRestoreInsideMoves(test *testing.T) {
	testkit.Slow(test)
	t := newTool(test)
	m, s, random := &trails{tool: t}, startCoordinator(t), newModel(t)
	s.Add(1, 2)
	archiver := t.followAnew(s.Leader(1).Addr)
	t.awaitRestorable(s)
	s.Coordinator().Run("QUORUM SHARD PAUSE 0") // the backup has paused the moves
	began := time.Now()
	m.during(s, func() {
		for i := range testkit.Cases(2, 12) {
			key, target := trailKeys(i)[0], i%2
			if s.Owner(key) == s.Groups[target] {
				target = 2
			}
			s.Move(key, target)
			s.AwaitMoves()
		}
		s.Remove(2)
	})
	ended := time.Now()
	archiver.stop()

	spare := harness.Sigrun.Start(t)
	m.wantAll(m.restoreInto(spare, "--until", "latest"))
	steps := t.log("--command", "quorum", "--since", began.Format(time.RFC3339Nano))
	for range testkit.Cases(3, 60) {
		// Positions of different times put one shard's steps ahead of another's.
		first, second := steps[random.draw(len(steps))], steps[random.draw(len(steps))]
		args := []string{"--before", first.position}
		if first.position[:8] != second.position[:8] {
			args = append(args, "--before", second.position)
		}
		m.restoreInto(spare, args...)

		until := began.Add(time.Duration(random.draw(int(ended.Sub(began)))))
		for i, got := range m.restoreInto(spare, "--until", until.Format(time.RFC3339Nano)) {
			if sent := m.sentBefore(until)[i]; got > sent {
				t.Errorf("trail %d has %d numbers, and only %d were sent before %v", i, got, sent, until)
			}
		}
	}
}

// awaitRestorable waits until the last timestamp of each shard lies in the periods of all.
func (t *tool) awaitRestorable(s *harness.Shards) {
	harness.Await(t, "a period of each shard", func() bool {
		return strings.Count(t.run("backup", "list", t.store).ends(0, ""), "can be restored") == len(s.Groups)
	})
	for i := range s.Groups {
		key := s.Leader(i).Do("RANDOMKEY").Text
		s.Leader(i).Run("SET %s v", key)
		t.awaitArchived(key)
	}
}

func TestArchiverOutlastsALostCoordinator(test *testing.T) {
	testkit.Slow(test)
	t := newTool(test)
	s := startCoordinator(t)
	s.Add(1)
	archiver := t.followAnew(s.Coordinator().Addr)
	coordinator := s.Groups[0].Members[0]
	coordinator.Kill()
	coordinator.Wipe()
	coordinator.Restart()
	archiver.Await("cannot follow shard 1", 1)
	s.Leader(1).Expect("+OK", "SET", "a", "later")
	t.awaitArchived("a")

	// The gap in the coordinator's archive must not keep the other shard from being restored.
	s.Leader(1).Expect("+OK", "SET", "d", "by mistake")
	mistake := t.awaitArchived("d").position
	t.restore("--before", mistake, "--dir", t.TempDir()).ends(1, "has a gap")
	t.restore("--before", mistake, "--shard", "2", "--dir", t.TempDir()).ends(0, "Restored")
}

func TestRemovedGroupStandsForNoCluster(test *testing.T) {
	testkit.Slow(test)
	t := newTool(test)
	s := startCoordinator(t)
	s.Add(1)
	s.Remove(1)
	t.backup(s.Leader(1).Addr).ends(1, "has been removed")
	t.backup(s.Coordinator().Addr).ends(0, "")
	t.restore("--target", s.Leader(1).Addr, "--replace").ends(1, "has been removed")
	t.restore("--target", s.Leader(2).Addr).ends(1, "Run QUORUM SHARD ADD")
}

func TestShardWithoutABaseIsReported(test *testing.T) {
	testkit.Slow(test)
	t := newTool(test)
	s := startCoordinator(t)
	s.Coordinator().Run("ACL SETUSER default -client|pause") // the base of a single shard needs no pause
	archiver := t.followAnew(s.Coordinator().Addr)
	s.Add(1)
	archiver.Await("of shard 2", 1)
	archiver.stop()
	t.restored().Expect(":500", "DBSIZE")

	base := t.list("only shard 2")[0]
	t.restore("--id", base, "--dir", t.TempDir()).ends(1, "has a gap")
	testkit.NoError(t, os.RemoveAll(filepath.Join(t.store, base)))
	t.run("backup", "list", t.store).ends(0, "no backup leads to")
	t.run("backup", "verify", t.store).ends(1, "no backup leads to")
	t.restore("--dir", t.TempDir()).ends(1, "their former shards have them with --until")
}

func TestLostShardHasGainedSlotsSinceTheBackup(test *testing.T) {
	testkit.Slow(test)
	t := newTool(test)
	s := startCoordinator(t)
	fill(s.Coordinator(), classicData, sigrunData)
	s.Add(1, 2)
	keys := s.Keys()
	t.backup(s.Coordinator().Addr).ends(0, "all slots")
	s.Coordinator().Run("QUORUM SHARD PAUSE 0")
	s.Remove(1)
	digest := s.Leader(2).Digest()

	lost := s.Groups[2].Members[0]
	replace := func(selection ...string) {
		lost.Kill()
		lost.Wipe()
		t.restore(append(selection, "--dir", lost.Dir, "--replace")...).ends(0, "of 16384 slots")
		lost.Restart()
	}
	replace("--shard", "3")
	s.Leader(2).AwaitReply("QUORUM RECOVER ACCEPT-DATA-LOSS", "from a file that lacks")
	refusal := s.Leader(2).Try("QUORUM", "RECOVER", "ACCEPT-DATA-LOSS").Text
	replace("--slots", strings.Split(refusal, "'")[1])
	s.Leader(2).AwaitReply("QUORUM RECOVER ACCEPT-DATA-LOSS", "+OK")
	harness.Await(t, "all keys", func() bool { return s.Keys() == keys })
	if got := s.Leader(2).Digest(); got != digest {
		t.Errorf("the new shard has the digest %s, want %s", got, digest)
	}
}

func TestBackupAsADrainEnds(test *testing.T) {
	testkit.Slow(test)
	t := newTool(test)
	s := startCoordinator(t)
	s.Add(1)
	before := s.Coordinator().Do("INFO", "everything").Text
	s.Remove(1)

	// The seed still lists the group, as it does for a moment after the group has left.
	_, listed, _ := strings.Cut(before, "\r\nshard2:")
	listed, _, _ = strings.Cut(listed, "\r\n")
	filler := regexp.MustCompile(`(?s)shard_moves_released:.*shard_last_hold_usec:\d+`)
	stale := harness.NewFilteringProxy(t, s.Coordinator().Addr, harness.Filters{Replies: func(data []byte) []byte {
		return filler.ReplaceAllFunc(data, func(lines []byte) []byte {
			return fmt.Appendf(nil, "%-*s", len(lines), "shard2:"+listed)
		})
	}})
	t.backup(stale.Addr).ends(0, "Backed up 500 keys")
	dir := t.TempDir()
	t.restore("--shard", "1", "--dir", dir, "--replace").ends(0, "Restored 500 keys")
	harness.Sigrun.Start(t, "dir "+dir).Expect(":500", "DBSIZE")
}

func TestArchiverStartsWhileAShardIsDown(t *testing.T) {
	testkit.Slow(t)
	t.Parallel()
	for _, c := range []struct {
		name      string
		dead      int
		isRestart bool
	}{{"seed", 0, true}, {"other shard", 1, true}, {"first start", 1, false}} {
		t.Run(c.name, func(test *testing.T) {
			t := newTool(test)
			s := startCoordinator(t)
			s.Add(1)
			seed, dead := s.Coordinator().Addr, s.Groups[c.dead].Members[0]
			if c.isRestart {
				archiver := t.followAnew(seed)
				t.awaitVerified()
				archiver.stop()
			}
			keyOf := []string{"b", "a"} // by group
			dead.Kill()
			archiver := t.follow(seed)
			s.Leader(1-c.dead).Expect("+OK", "SET", keyOf[1-c.dead], "during")
			t.awaitArchived(keyOf[1-c.dead])

			dead.Restart()
			archiver.Await("Following", 2)
			s.Do("SET", keyOf[c.dead], "after")
			t.awaitArchived(keyOf[c.dead])
			t.awaitVerified()
			archiver.stop()
			t.restored().Expect(":502", "DBSIZE")
		})
	}
}

func TestArchiverFinishesAShardThatLeftInItsAbsence(test *testing.T) {
	testkit.Slow(test)
	t := newTool(test)
	s := startCoordinator(t)
	archiver := t.followAnew(s.Coordinator().Addr)
	s.Add(1)
	archiver.Await("of shard 2", 1)
	archiver.stop()
	s.Leader(1).Expect("+OK", "SET", "a", "early")
	s.Leader(1).Expect("+OK", "SET", "d", "by mistake")
	s.Remove(1)

	// The removed group has the only copy of the end of its stream, so the archiver has to wait for its restart.
	removed := s.Groups[1].Members[0]
	removed.Kill()
	archiver = t.follow(s.Coordinator().Addr)
	archiver.Await("cannot follow shard 2", 1)
	removed.Restart()
	archiver.Await("Shard 2 has left", 1)
	archiver.Await("Following", 2)
	archiver.stop()
	// The move has copied the key to the coordinator, so the log has it twice.
	mistake := slices.MinFunc(t.log("--key", "d"), func(a, b logged) int { return a.time.Compare(b.time) })
	t.restored("--before", mistake.position).Expect(":1", "EXISTS", "a", "d")
	t.restored().Expect(":502", "DBSIZE")
}

// awaitVerified waits until the store has all slots.
func (t *tool) awaitVerified() {
	harness.Await(t, "all bases", func() bool { return t.run("backup", "verify", t.store).Cmd.Wait() == nil })
}
