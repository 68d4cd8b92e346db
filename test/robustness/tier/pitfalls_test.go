package tier

import (
	"fmt"
	"runtime"
	"slices"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"sigrun/internal/base/clock"
	"sigrun/internal/sys/vfs"
	"sigrun/internal/testkit"
)

// smallTier is the least tier-max-size, and smallCapacity the bytes of values that it takes.
const (
	smallTier     = "tier-max-size 64mb"
	smallCapacity = 24 * mb
)

// manyTimes is how many times maxMemory a large data set has.
var manyTimes = testkit.Cases(3, 10)

func TestPitfallRenamedKeyReturnsOtherBytes(t *testing.T) {
	t.Parallel()
	n := start(t, smallTier)
	const moved = 300
	keys := keysFor(smallCapacity * 3 / 4)
	n.fillCold(0, keys)
	every := keys / moved // so that each segment has some
	mustEach(t, n.Client, 0, moved, func(i int) []string { return []string{"RENAME", key(i * every), key(-1 - i)} })
	mustEach(t, n.Client, 0, moved, func(i int) []string { return []string{"MOVE", key(-1 - i), "1"} })
	n.do("SWAPDB 1 2")
	n.expectInfo("tier_reads", 0)
	for round := 1; round < 3 || n.InfoInt("tier_cleaned_bytes") == 0; round++ {
		n.do("FLUSHDB")
		n.fillCold(round*keys, (round+1)*keys)
	}
	n.do("SELECT 2")
	each(n.Client, 0, moved, func(i int) []string { return get(-1 - i) }, func(i int, r testkit.Reply) {
		if r.Text != valueOf(i*every) {
			t.Fatalf("%s has the wrong value", key(-1-i))
		}
	})
}

func TestPitfallSyncOverwritesLaterAppend(t *testing.T) {
	t.Parallel()
	const keys = 500
	primary, replica := start(t), start(t)
	primary.fillCold(0, keys)
	primary.do("CONFIG SET rdb-key-save-delay 1000000000") // the snapshot stops after its first values
	replica.do("REPLICAOF " + strings.Replace(primary.addr, ":", " ", 1))
	testkit.Eventually(t, "the snapshot", func() bool { return primary.InfoInt("current_save_keys_total") > 0 })
	mustEach(t, primary.Client, 0, keys, func(i int) []string {
		return [][]string{{"APPEND", key(i), "x"}, {"DEL", key(i)}, {"RENAME", key(i), key(-i)}}[i%3]
	})
	primary.fillCold(keys, 2*keys)
	primary.do("CONFIG SET rdb-key-save-delay 0")
	replica.catchUp(primary)
	replica.expect("STRLEN "+key(3), strconv.Itoa(valueLength+1))
	if primary.digest() != replica.digest() {
		t.Error("the replica differs")
	}
}

func TestPitfallIndexMeetsColdHash(t *testing.T) {
	t.Parallel()
	n := start(t, "save 3600 1000000", "maxmemory 16mb")
	const docs = 400 // too many for the backfill to end within FT.CREATE
	text := strings.Repeat("lorem ipsum ", 40)
	mustEach(t, n.Client, 0, docs, func(i int) []string { return []string{"HSET", "doc:" + key(i), "text", text} })
	for _, name := range []string{"outside", "moved"} {
		n.MustDo("HSET", name, "text", text+name)
	}
	n.MustDo("SET", "doc:string", text)
	n.do("DEBUG TIER COLD")
	n.do("FT.CREATE ix PREFIX 1 doc: SCHEMA text TEXT")
	n.do("EXPIRE doc:key:7 100000")
	n.do("RENAME outside doc:inside")
	n.do("MOVE moved 1")
	n.Pipeline([]string{"SELECT", "1"}, []string{"RENAME", "moved", "doc:moved"}, []string{"MOVE", "doc:moved", "0"},
		[]string{"SELECT", "0"})
	check := func(n *node) {
		t.Helper()
		for query, want := range map[string]int64{"lorem": docs + 2, "outside": 1, "moved": 1} {
			if got := n.do("FT.SEARCH ix " + query + " LIMIT 0 1000").Elems[0].Int(); got != want {
				t.Fatalf("%d documents have %q, want %d", got, query, want)
			}
		}
		n.do("DEBUG TIER COLD")
		n.expectInfo("tier_values", 1) // the string
	}
	check(n)
	n.restart()
	check(n)

	// During a load, the documents go cold before their index exists.
	for _, how := range []string{"disabled", "swapdb"} {
		replica := start(t, "maxmemory 16mb", "debug-tier-always yes", "repl-diskless-load "+how)
		replica.follow(n)
		check(replica)
	}
}

func TestIndexOfTooManyColdHashes(t *testing.T) {
	t.Parallel()
	n := start(t)
	mustEach(t, n.Client, 0, keysFor(2*maxMemory), hset)
	n.expect("FT.CREATE ix PREFIX 1 key: SCHEMA id TAG", "OOM The documents of this index")
	n.expect("FT.CREATE ix PREFIX 1 key:99 SCHEMA id TAG", "OK")
}

func TestPitfallHashesWithALongFieldStayInMemory(t *testing.T) {
	t.Parallel()
	n := start(t)
	keys := keysFor(manyTimes * maxMemory)
	mustEach(t, n.Client, 0, keys, hset)
	n.expect("OBJECT ENCODING "+key(0), "hashtable")
	each(n.Client, 0, keys/10, func(i int) []string { return []string{"HGET", key(10 * i), "body"} },
		func(i int, r testkit.Reply) {
			if r.Text != valueOf(10*i) {
				t.Fatalf("%s has the wrong value", key(10*i))
			}
		})
}

// peakMemory returns the most memory that a server has had resident, in bytes.
func peakMemory(t *testing.T, s *testkit.Server) int {
	status, err := vfs.ReadFile(vfs.OS(""), fmt.Sprintf("/proc/%d/status", s.Pid))
	testkit.NoError(t, err)
	_, rest, _ := strings.Cut(string(status), "VmHWM:")
	kilobytes, err := strconv.Atoi(strings.Fields(rest)[0])
	testkit.NoError(t, err)
	return kilobytes << 10
}

func TestPitfallLoadAndSyncPassTheLimit(t *testing.T) {
	testkit.Long(t, "it writes more than a gigabyte")
	if runtime.GOOS != "linux" || testkit.Race {
		t.Skip("it reads /proc, and the race detector has its own memory")
	}
	const limit = 32 * mb
	settings := []string{
		"--maxmemory", strconv.Itoa(limit), "--tier-dir", "tier", "--rdbcompression", "no", "--tier-timeout", "600000",
		"--repl-diskless-sync-delay", "0",
	}
	primary, replica := testkit.StartSigrun(t, settings...), testkit.StartSigrun(t, settings...)
	check := func(what string, s *testkit.Server) {
		const runtime = 50 * mb // the account of that name; the others together get a fifth of the limit
		if peak := peakMemory(t, s); peak > limit*6/5+runtime {
			t.Errorf("%s has taken %d MB, want at most %d", what, peak/mb, (limit*6/5+runtime)/mb)
		}
	}
	mustEach(t, primary.Dial(t), 0, keysFor(10*limit), set)
	primary.Do("SAVE")
	check("a fill and a save", primary)
	primary.Kill9()
	primary.Restart()
	replica.Do("REPLICAOF", primary.Host, strconv.Itoa(primary.Port))
	c := replica.Dial(t)
	testkit.Eventually(t, "the sync", func() bool { return c.Info("master_link_status") == "up" })
	check("a load, and the primary of a sync", primary)
	check("the replica", replica)
}

func TestPitfallLoadLosesKeys(t *testing.T) {
	t.Parallel()
	for name, settings := range map[string][]string{
		"snapshot": nil,
		"commands": {"appendonly yes", "aof-use-rdb-preamble no", "auto-aof-rewrite-percentage 0"},
	} {
		t.Run(name, func(t *testing.T) {
			n := start(t, append(settings, "maxmemory-policy allkeys-lru")...)
			keys := keysFor(manyTimes * maxMemory)
			n.fill(0, keys)
			if settings == nil {
				n.do("SAVE")
			} else {
				n.do("BGREWRITEAOF")
				mustEach(t, n.Client, 0, keys/10, func(i int) []string { return []string{"APPEND", key(10 * i), "x"} })
				n.await("aof_rewrite_in_progress", "0")
			}
			want := n.digest()
			n.stop()
			testkit.NoError(t, n.run())
			n.expect("DBSIZE", strconv.Itoa(keys))
			if n.digest() != want || n.InfoInt("sigrun_data_bytes") > 2*maxMemory {
				t.Errorf("want the same data in at most twice maxmemory; the data takes %s bytes",
					n.Info("sigrun_data_bytes"))
			}
		})
	}
}

func TestPitfallCacheEvictsBesideAFreeDisk(t *testing.T) {
	t.Parallel()
	n := start(t, "maxmemory-policy allkeys-lru")
	slow := func(op vfs.Op) vfs.Fault {
		clock.Sleep(time.Millisecond) // so that the clients are faster
		return vfs.Fault{}
	}
	n.inject.Store(&slow)
	const clients = 4
	keys := keysFor(8 * mb)
	var writers sync.WaitGroup
	for i := range clients {
		c := n.dial()
		writers.Go(func() { each(c, i*keys, (i+1)*keys, set, func(int, testkit.Reply) {}) })
	}
	writers.Wait()
	n.expectInfo("evicted_keys", 0, "tier_state", "ok")
	n.expect("DBSIZE", strconv.Itoa(clients*keys))
}

func TestPitfallKeysAloneFillTheMemory(t *testing.T) {
	t.Parallel()
	n := start(t, "value-compression no")
	longKey := func(i int) []string { return []string{"SET", testkit.Noise(i, 1000), valueOf(i)[:300]} }
	refused := 0
	each(n.Client, 0, maxMemory/1000, longKey, func(_ int, r testkit.Reply) {
		if strings.HasPrefix(r.Text, "OOM") {
			refused++
		}
	})
	n.await("tier_state", "keys-fill-memory")
	if refused == 0 || n.InfoInt("tier_values") == 0 {
		t.Errorf("%d writes were refused, with %s cold values, want some of each", refused, n.Info("tier_values"))
	}
	testkit.Eventually(t, "the advice", func() bool { return strings.Contains(n.logged(), "Raise maxmemory") })

	n.do("CONFIG SET maxmemory-policy allkeys-lru")
	mustEach(t, n.Client, maxMemory/1000, 2*maxMemory/1000, longKey)
	if n.InfoInt("evicted_keys") == 0 {
		t.Error("nothing was evicted")
	}
	n.do("FLUSHALL SYNC")
	n.await("tier_state", "ok")
}

func TestPitfallFullTierEvictsNothing(t *testing.T) {
	t.Parallel()
	n := start(t, smallTier, "maxmemory-policy allkeys-lru")
	keys := keysFor(testkit.Cases(2, 5) * smallCapacity)
	n.fill(0, keys)
	n.await("tier_state", "full")
	// Evicting a cold key frees little memory. Counting only that would empty the cache.
	if kept := int(n.do("DBSIZE").Int()); kept < keysFor(smallCapacity) || kept > keysFor(smallCapacity+maxMemory*9/8) {
		t.Errorf("%d keys are left, want %d to %d", kept, keysFor(smallCapacity), keysFor(smallCapacity+maxMemory*9/8))
	}
	if size := n.InfoInt("tier_file_bytes"); size > 64*mb {
		t.Errorf("the file has %d bytes, want at most 64 MB", size)
	}
}

// The time of a GET on a busy machine says little, so this holds the disk instead: no stage of a fill may keep a hot
// GET waiting. The cell tier-hot-p99 of bench has the times.
func TestPitfallFillStallsHotReads(t *testing.T) {
	t.Parallel()
	for _, stage := range []vfs.OpKind{vfs.OpAllocate, vfs.OpWrite} {
		n := start(t)
		n.do("SET hot 1")
		held, release := n.hang(stage)
		writer, filled := n.dial(), make(chan struct{})
		go func() {
			defer close(filled)
			each(writer, 0, keysFor(2*maxMemory), set, func(i int, r testkit.Reply) {
				if !r.IsOK() {
					t.Errorf("%s: %s", key(i), r.Text)
				}
			})
		}()
		n.await("tier_waiting_clients", "1")
		n.expect("GET hot", "1")
		n.verify(0, 100) // these are being written
		n.expect("DEL hot", "1")
		if held.Load() > 1 || n.InfoInt("sigrun_data_bytes") > maxMemory*17/16 {
			t.Errorf("%d operations hang with %s bytes in use, want at most 1 and %d",
				held.Load(), n.Info("sigrun_data_bytes"), maxMemory*17/16)
		}
		release()
		<-filled
	}
}

func TestPitfallPipelineReadsOneValueAtATime(t *testing.T) {
	t.Parallel()
	const depth = 64
	n := start(t, "maxmemory 128mb")
	n.fillCold(0, depth)
	var pipeline []byte
	for i := range depth {
		pipeline = testkit.AppendCommand(pipeline, get(i)...)
	}
	receive := func() {
		for i := range depth {
			if r, err := n.Receive(); r.Text != valueOf(i) {
				t.Fatalf("%s has the wrong value: %v", key(i), err)
			}
		}
	}
	// Fetched values are kept for one tick. If a busy machine cuts that tick short, the remaining ones are read again.
	shortTicks := func() int { return n.InfoInt("sigrun_yields") + n.InfoInt("sigrun_hand_overs") }
	testkit.Eventually(t, "a tick that is not cut short", func() bool {
		n.do("DEBUG TIER COLD")
		readsBefore, shortBefore := n.InfoInt("tier_reads"), shortTicks()
		held, release := n.hang(vfs.OpRead)
		testkit.NoError(t, n.SendRaw(pipeline))
		testkit.Eventually(t, "all reads to be under way at once", func() bool { return held.Load() == depth })
		release()
		receive()
		n.expectInfo("tier_sync_reads", 0)
		reads := n.InfoInt("tier_reads") - readsBefore
		if reads != depth && shortTicks() > shortBefore {
			return false
		}
		n.expectInfo("tier_reads", readsBefore+depth)
		return true
	})

	if !testkit.All() {
		return // times are left to quiet machines
	}
	n.do("DEBUG TIER DELAY 5")
	testkit.BestTime(t, "the pipeline", 30*time.Millisecond, 50, func() time.Duration {
		n.do("DEBUG TIER COLD")
		began := clock.Real.Mono()
		testkit.NoError(t, n.SendRaw(pipeline))
		receive()
		return clock.Real.Mono().Sub(began)
	})
}

func TestPitfallBulkRefreshDisplacesHotValues(t *testing.T) {
	t.Parallel()
	const hot = 100
	n := start(t)
	keys := keysFor(32 * mb)
	n.fill(-hot, keys)
	coldHotKeys := func() (count int) {
		for i := -hot; i < 0; i++ {
			if n.isCold(key(i)) {
				count++
			}
		}
		return count
	}
	testkit.Eventually(t, "the hot values to return", func() bool { n.verify(-hot, 0); return coldHotKeys() == 0 })

	misses, rounds := 0, 0
	for _, bulk := range []func(from, to int){n.fill, n.verify} {
		for from := 0; from+hot <= keys; from += hot {
			bulk(from, from+hot)
			before := n.InfoInt("tier_reads")
			n.verify(-hot, 0)
			misses, rounds = misses+n.InfoInt("tier_reads")-before, rounds+1
		}
	}
	if misses > rounds*hot/50 {
		t.Errorf("%d of %d reads of hot values have missed, want at most 2%%", misses, rounds*hot)
	}
}

func TestScanOfAllValuesWritesNothing(t *testing.T) {
	t.Parallel()
	n := start(t)
	keys := keysFor(2 * maxMemory)
	n.fillCold(0, keys)
	written := n.Info("tier_written_bytes")
	n.verify(0, keys)
	n.expectInfo("tier_written_bytes", written, "tier_recalled_values", 0, "tier_reads", keys)
}

func TestPitfallScanMissesKeys(t *testing.T) {
	t.Parallel()
	n := start(t)
	keys := keysFor(2 * maxMemory)
	n.fill(0, keys)
	n.fail(vfs.Fault{Err: syscall.EIO}, vfs.OpRead)
	var found []string
	for cursor, more := "0", true; more; more = cursor != "0" {
		r := n.do("SCAN " + cursor + " TYPE string COUNT 100")
		cursor, found = r.Elems[0].Text, append(found, r.Elems[1].Texts()...)
	}
	slices.Sort(found)
	if len(slices.Compact(found)) != keys || len(n.do("KEYS *").Elems) != keys {
		t.Errorf("SCAN has found %d of %d keys", len(found), keys)
	}
	n.expect("DBSIZE", strconv.Itoa(keys))
	n.expectInfo("tier_reads", 0, "tier_errors", 0)
}

func TestPitfallDeadDataKeepsItsSpace(t *testing.T) {
	t.Parallel()
	n := start(t)
	keys := keysFor(2 * maxMemory)
	n.fill(0, keys)
	mustEach(t, n.Client, 0, keys, func(i int) []string { return []string{"PEXPIRE", key(i), "1"} })
	n.await("tier_file_bytes", "0")
	n.expectInfo("tier_values", 0, "tier_plain_bytes", 0, "tier_live_bytes", 0, "tier_reads", 0)
	testkit.Eventually(t, "the file to shrink", func() bool {
		info, err := vfs.OS(n.dir).Stat("tier/sigrun.tier")
		return err == nil && info.Size() == 0
	})
}

func TestFlushLeavesNoDictionary(t *testing.T) {
	t.Parallel()
	n := start(t, "maxmemory 64mb", "value-compression yes", "value-compression-idle-seconds 0",
		"value-compression-cpu-percent 100", "save 3600 1000000")
	const keys = 2000
	mustEach(t, n.Client, 0, keys, func(i int) []string {
		if i%2 == 0 {
			return []string{"JSON.SET", key(i), "$", testkit.Document(i)}
		}
		return []string{"SET", key(i), testkit.Document(i)}
	})
	want := n.digest()
	testkit.Eventually(t, "frames with a dictionary", func() bool {
		return n.InfoInt("sigrun_compressed_values") == keys &&
			n.InfoInt("sigrun_compressed_bytes") < n.InfoInt("sigrun_compressed_plain_bytes")/2
	})
	n.do("DEBUG TIER COLD")
	n.expectInfo("tier_values", keys, "sigrun_compressed_values", 0)
	if n.InfoInt("tier_live_bytes") > n.InfoInt("tier_plain_bytes")*2/3 {
		t.Error("the values are not stored as frames")
	}
	n.restart()
	n.expect("GET "+key(1), testkit.Document(1))
	if n.digest() != want || n.Info("sigrun_compression_dictionaries") == "0" {
		t.Error("the frames have not survived a restart")
	}
	n.do("FLUSHALL SYNC")
	n.await("sigrun_compression_dictionary_bytes", "0")
	n.await("tier_file_bytes", "0") // so no ticket is left
}

// rounds waits for some rounds of the server's periodic work, in each of which a key expires.
func (n *node) rounds(count int) {
	for range count {
		expired := n.InfoInt("expired_keys")
		n.do("PEXPIRE " + key(expired) + " 1")
		testkit.Eventually(n.t, "a round", func() bool { return n.InfoInt("expired_keys") > expired })
	}
}

func TestPitfallCleaningNeverRests(t *testing.T) {
	t.Parallel()
	n := start(t, smallTier, "hz 100")
	each(n.Client, 0, keysFor(smallCapacity+2*maxMemory), set, func(int, testkit.Reply) {})
	n.await("tier_state", "full")
	var written string
	testkit.Eventually(t, "the tier to rest", func() bool {
		written = n.Info("tier_written_bytes")
		n.rounds(10)
		return n.Info("tier_written_bytes") == written
	})
	n.expectInfo("tier_cleaned_bytes", 0)
}

func TestPitfallFullDiskNeverRecovers(t *testing.T) {
	t.Parallel()
	n := start(t, "value-compression no")
	stored := keysFor(2 * maxMemory)
	n.fill(0, stored)
	n.fail(vfs.Fault{Err: syscall.ENOSPC}, vfs.OpAllocate, vfs.OpWrite)
	for n.Do(set(stored)...).IsOK() {
		stored++
	}
	n.await("tier_state", "failing")
	n.expect("SET another "+strings.Repeat("x", valueLength), "OOM")
	n.verify(0, stored)
	n.expect("DEL "+key(0), "1")

	n.heal()
	n.await("tier_state", "ok")
	n.fill(stored, 2*stored)
	n.verify(1, 2*stored)
	for _, line := range []string{"No space left on device", "can be written again"} {
		if count := strings.Count(n.logged(), line); count != 1 {
			t.Errorf("the log says %q %d times, want once", line, count)
		}
	}
}

func TestLongStrings(t *testing.T) {
	t.Parallel()
	n := start(t, "maxmemory 64mb")
	lengths := map[int]bool{4096: true, 4097: true, mb - 12: true, mb: true, 4 * mb: true, 4*mb + 1: false}
	for length := range lengths {
		n.MustDo("SET", key(length), testkit.Noise(length, length))
	}
	want := n.digest()
	n.do("DEBUG TIER COLD")
	for length, cold := range lengths {
		if n.isCold(key(length)) != cold || n.Do(get(length)...).Text != testkit.Noise(length, length) {
			t.Errorf("a string of %d bytes is wrong, or in the wrong place", length)
		}
	}
	n.do("DEBUG RELOAD")
	if n.digest() != want {
		t.Error("the snapshot differs")
	}
}

// Only memory-limit bounds the cold values of a command; see TestColdValuesWithoutRoomAreRefused.
func TestCommandWithMoreColdValuesThanMaxMemory(t *testing.T) {
	t.Parallel()
	n := start(t)
	keys := keysFor(2 * maxMemory)
	n.fillCold(0, keys)
	all := []string{"MGET"}
	for i := range keys {
		all = append(all, key(i))
	}
	if r := n.Do(all...); len(r.Elems) != keys || r.Elems[keys/2].Text != valueOf(keys/2) {
		t.Errorf("got %.100s, want the %d stored values", testkit.Show(r), keys)
	}
}

func TestLoweredSizeRecallsValues(t *testing.T) {
	t.Parallel()
	n := start(t)
	keys := keysFor(2 * maxMemory)
	n.fill(0, keys)
	n.expect("CONFIG SET tier-max-size 1mb", "ERR")
	n.expect("CONFIG SET maxmemory 0", "ERR")
	n.do("CONFIG SET tier-max-size 0")
	n.verify(0, keys)
	n.do("CONFIG SET maxmemory 32mb")
	n.await("tier_values", "0")
	n.await("tier_file_bytes", "0")
	n.verify(0, keys)
}
