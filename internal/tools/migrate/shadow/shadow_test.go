package shadow

import (
	"bytes"
	"encoding/json"
	"fmt"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"sigrun/internal/base/hashslot"
	"sigrun/internal/base/rng"
	"sigrun/internal/net/client"
	"sigrun/internal/testkit"
	"sigrun/internal/tools/shared/dataset"
	"sigrun/internal/tools/shared/deployment"
	"sigrun/test/harness"
)

// queueScript moves a job through a list, a hash and a sorted set, and reads each of them on the way.
const queueScript = `local id = redis.call('INCR', 'id')
redis.call('LPUSH', 'wait', id) redis.call('HSET', 'job:' .. id, 'a', id, 'b', 0.1) redis.call('ZADD', 'due', id / 10, id)
redis.call('LLEN', 'wait') redis.call('HGETALL', 'job:' .. id) redis.call('ZRANGE', 'due', 0, 0, 'WITHSCORES')
if id > 5 then redis.call('RPOP', 'wait') redis.call('DEL', 'job:' .. (id - 5)) redis.call('ZPOPMIN', 'due') end`

// busyRound is the commands of a cache, a queue and a lock, and one read of the key "planted".
func busyRound(n uint64) [][]string {
	key := "cache:" + strconv.FormatUint(n%3000, 10)
	other := "cache:" + strconv.FormatUint(n/3000%3000, 10)
	ttl := strconv.FormatUint(5+n%3000, 10)
	return [][]string{
		{"SET", key, strings.Repeat(ttl, 1000), "PX", ttl}, {"GET", key}, {"PTTL", key}, {"MGET", key, other},
		{"EVAL", queueScript, "0"},
		{[]string{"SADD", "SREM"}[n%2], "lock", "x"}, {"EXISTS", "lock"},
		{"HGET", "planted", "f"},
	}
}

func TestBusyServerHasOnlyThePlantedDifference(t *testing.T) {
	old := startOld(t, "maxmemory-policy volatile-lru", "repl-backlog-size 16kb")
	new := startReplica(t, old)
	old.Run("HSET planted f old")
	old.Run("CONFIG SET maxmemory %d", old.Number("used_memory")+2<<20)
	new.AwaitOffsetOf(old)
	new.Run("HSET planted f new")

	var isDone atomic.Bool
	var application sync.WaitGroup
	defer application.Wait()
	defer isDone.Store(true)
	c, random := old.Dial(), rng.NewRandom()
	report := runWith(t, between(old, new), int64(harness.Repeats(5000, 20_000, 100_000)), func() {
		application.Go(func() {
			for !isDone.Load() {
				if _, err := c.TryPipeline(busyRound(random.Uint64())...); err != nil {
					t.Error(err)
					return
				}
			}
		})
	})

	planted := report.Commands["hget"]
	if planted.Different == 0 || planted.Equal > 0 || report.Different != planted.Different || report.Refused > 0 {
		t.Error("want differences in HGET, and nowhere else")
	}
	if report.Equal == 0 || report.Commands["hgetall"] == nil || report.Verdict != Different {
		t.Error("want equal reads, the reads of the script, and the verdict different")
	}
	expectText(t, report, `DIFFERENT: db 0, HGET "planted" "f": OLD has "old", NEW has "new"`)
}

func TestRules(t *testing.T) {
	t.Parallel()
	old, new := startOld(t), harness.Sigrun.Start(t)
	const both = `
		EVAL "for i = 1, 60000 do redis.call('ZADD', 'large', i, 'member' .. i) end" 0
		PFADD hll a
		GEOADD places 13.36 38.11 a 15.08 37.5 b
		XADD stream 1 f v
		SET text x PXAT 9000000000000
		SET lasting x PXAT 9000000000000`
	send(t, old, both+"\nHSET h a 1 b 2\nSADD s a b\nHSET swapped a 1 b 2\nRPUSH list a b")
	send(t, new, both+"\nHSET h b 2 a 1\nSADD s b a\nHSET swapped a 2 b 1\nRPUSH list b a\nPERSIST lasting")
	changes := func() string {
		return old.Field("rdb_changes_since_last_save") + new.Field("rdb_changes_since_last_save")
	}
	before := changes()

	o := between(old, new)
	o.MaxLag = time.Millisecond
	report := runWith(t, o, 12, func() {
		send(t, old, `
			KEYS *
			SRANDMEMBER s
			OBJECT ENCODING h
			TOUCH h
			PFCOUNT nothing
			XREAD BLOCK 1 STREAMS stream $
			SORT_RO list BY w_*
			ZREVRANGE large 0 -1
			ZRANGE large 0 9 WITHSCORES
			HGETALL h
			SMEMBERS s
			PTTL text
			LLEN text
			GEOSEARCH places FROMMEMBER a BYRADIUS 500 km WITHDIST
			GETRANGE text a b
			HVALS swapped
			HGETALL swapped
			LRANGE list 0 -1
			TTL lasting`)
	})
	expect(t, report, map[string]string{
		"keys": noKeys, "srandmember": varies, "object|encoding": varies, "touch": mayChange, "pfcount": mayChange,
		"xread": mayBlock, "sort_ro": tooLarge, "zrevrange": tooLarge, "getrange": oldRefuses,
		"zrange": "equal", "smembers": "equal", "pttl": "equal", "llen": "equal", "geosearch": "equal",
		"hvals": "equal", "hgetall": "equal, different", "lrange": "different", "ttl": "different",
	})
	if after := changes(); after != before {
		t.Errorf("the counts of changes went from %s to %s", before, after)
	}
}

// onRead returns a proxy for server that calls hook before it forwards a GET, with the number of that GET from 1 on.
func onRead(t *testing.T, server *harness.Node, hook func(n int)) []*deployment.Primary {
	var n atomic.Int64
	filter := func(request []byte) []byte {
		if bytes.Contains(request, []byte("\nGET\r")) {
			hook(int(n.Add(1)))
		}
		return request
	}
	return whole(harness.NewFilteringProxy(t, server.Addr, harness.Filters{Requests: filter}).Addr)
}

func TestMismatchesThatPass(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		onOld, onNew string // runs before the last check of NEW but one
		want         string
	}{
		"a copier that lags":   {"PING", "SET k 1", "equal"},
		"a key that changes":   {"SET k 2", "PING", keyChanged},
		"a key that goes away": {"DEL k", "DEL k", keyChanged},
		"a real difference":    {"PING", "PING", "different"},
	} {
		t.Run(name, func(t *testing.T) {
			old, new := startOld(t), harness.Sigrun.Start(t)
			old.Run("SET k 1")
			new.Run("SET k 0")
			o := between(old, new)
			o.MaxLag = time.Millisecond
			o.New = onRead(t, new, func(n int) {
				if n == minChecks {
					send(t, old, c.onOld)
					send(t, new, c.onNew)
				}
			})
			expect(t, runWith(t, o, 1, func() { old.Run("GET k") }), map[string]string{"get": c.want})
		})
	}
}

func TestMismatchMustOutlastTheLag(t *testing.T) {
	c := (&run{Options: Options{New: whole("")}}).newCall(parse("GET k"))
	r := result{call: c, old: answer{Reply: client.Reply{Text: "old"}}}
	p := suspect{call: c, first: r.old}
	for {
		if _, isSettled := p.judge(r, 10*time.Second, time.Second); isSettled {
			break
		}
		r.old.received = p.due.Add(time.Millisecond)
	}
	if lasted := r.old.received.Sub(p.first.received); lasted < 11*time.Second || p.checks > 2*minChecks {
		t.Errorf("settled after %v and %d checks, want the period and the skew, and few checks", lasted, p.checks)
	}
}

func TestWaitsForTheOffsetOfAReplica(t *testing.T) {
	t.Parallel()
	old, new := startOld(t), harness.Sigrun.Start(t)
	link := harness.NewProxy(t, old.Addr)
	new.ReplicaOf(link.Port)
	new.AwaitLink()
	new.AwaitOffsetOf(old)
	link.Hold()
	old.Run("SET k 1")

	// The link stays blocked for more polls than a run that did not wait would need to blame the key.
	var polls atomic.Int64
	filter := func(request []byte) []byte {
		if bytes.Contains(request, []byte("replication")) && polls.Add(1) == minChecks+10 {
			link.Release()
		}
		return request
	}
	o := between(old, new)
	o.New = whole(harness.NewFilteringProxy(t, new.Addr, harness.Filters{Requests: filter}).Addr)
	expect(t, runWith(t, o, 1, func() { old.Run("GET k") }), map[string]string{"get": "equal"})
	if gets := new.Info("commandstats")["cmdstat_get"]; !strings.HasPrefix(gets, "calls=2,") {
		t.Errorf("the replica has answered GET with %s, want 2 calls", gets)
	}
}

func TestRefusals(t *testing.T) {
	t.Parallel()
	old := startOld(t)
	new := harness.Sigrun.StartWithFile(t, "rename-command GETDEL \"\"\ndatabases 2\n")
	report := runWith(t, between(old, new), 1, func() {
		send(t, old, `
			GETDEL k
			SET k v NOSUCHOPTION
			EVAL "not lua" 0
			EVAL "return redis.pcall('ZADD', 'z', 'NOSUCHOPTION', 1, 'a')" 0
			EVALSHA ffffffffffffffffffffffffffffffffffffffff 0
			HELLO 4 AUTH default s3cret
			BLPOP nothing 0.001
			LSET nothing 0 x
			SELECT 2
			INCR n
			SELECT 0
			GET k`)
	})
	expect(t, report, map[string]string{
		"getdel": "refused", "set": "refused", "zadd": "refused", "incr": "refused",
		"blpop": "accepted", "lset": "accepted", "get": "equal",
		"eval": "accepted, refused", "evalsha": noScriptBody,
	})
	expectText(t, report, "unknown command", "syntax error", "no database 2")
	if new.Info("commandstats")["cmdstat_set"] != "" || report.Verdict != Different {
		t.Error("want no write on NEW, and the verdict different")
	}
	if encoded, _ := json.Marshal(report); bytes.Contains(encoded, []byte("s3cret")) {
		t.Error("the report shows a password")
	}
}

func TestSlotsAndSelection(t *testing.T) {
	t.Parallel()
	old := startOld(t)
	halves := [2]*harness.Node{harness.Sigrun.Start(t), harness.Sigrun.Start(t)}
	var low hashslot.SlotSet
	low.AddRange(0, 8191) // has the keys b and c, but not a
	o := between(old, halves[0])
	o.New = append(whole(halves[0].Addr), whole(halves[1].Addr)...)
	o.New[0].Slots, o.New[1].Slots = &low, hashslot.All().Without(&low)
	o.NewIsCluster = true
	o.Selection = dataset.Selection{OneDB: true, SourceDB: 3, Exclude: []string{"stays"}}
	send(t, old, "SELECT 3\nMSET a 1 b 2")
	halves[0].Run("SET b 2")
	halves[1].Run("SET a 1")

	report := runWith(t, o, 2, func() {
		send(t, old, `
			STRLEN a
			SELECT 3
			TYPE stays
			MGET b c
			MSET {x}1 1 {x}2 2
			MULTI
			INCR {x}1
			INCR {x}2
			EXEC
			MULTI
			INCR {x}1
			INCR {y}1
			EXEC
			EVAL "redis.call('PERSIST', 'c') redis.call('EXPIRE', 'a', 1000)" 1 b
			GET a
			GET b`)
	})
	expect(t, report, map[string]string{
		"strlen": notSelected, "type": notSelected, "mget": "refused", "mset": "accepted", "incr": "accepted",
		"exec": "accepted, refused", "persist": "accepted", "expire": "refused", "get": "equal",
	})
}

func TestQuietServerIsUndecided(t *testing.T) {
	t.Parallel()
	o := between(startOld(t), harness.Sigrun.Start(t))
	o.Duration = time.Millisecond
	if report := runWith(t, o, 0, func() {}); report.Verdict != Undecided || report.Sampled > 0 {
		t.Errorf("verdict %s after %d commands, want undecided after none", report.Verdict, report.Sampled)
	}
}

func TestOwnReadsAreNotSampled(t *testing.T) {
	t.Parallel()
	old, new := startOld(t), harness.Sigrun.Start(t)
	o := between(old, new)
	o.New = onRead(t, new, func(int) { send(t, old, "STRLEN last") })
	report := runWith(t, o, 2, func() { send(t, old, "GET first") })
	expect(t, report, map[string]string{"get": "equal", "strlen": "equal", "memory|usage": "", "echo": ""})
}

func TestQueueDropsAndMarksTheGap(t *testing.T) {
	var q queue
	for i := range maxQueuedLines + 5 {
		q.add(fmt.Append(nil, i))
	}
	lines, dropped, _ := q.take()
	if dropped != 5 || len(lines) != maxQueuedLines+1 || lines[maxQueuedLines] != nil {
		t.Errorf("%d lines and %d dropped, want a full queue with one gap, and 5", len(lines), dropped)
	}
}

func TestScratchIsSafeAndBlamesOnlySyntax(t *testing.T) {
	s, err := startScratch()
	testkit.NoError(t, err)
	defer s.close()
	r := &run{Options: Options{New: whole("")}}
	for line := range strings.Lines(`BLPOP k 0
		XREADGROUP GROUP g c BLOCK 0 STREAMS k >
		XGROUP CREATE k g $
		SETRANGE k 500000000 x
		SETBIT k 4000000000 1
		BITFIELD k SET u8 4000000000 1
		BF.RESERVE k 0.0001 1000000000
		CMS.INITBYDIM k 100000000 10
		JSON.SET k $.a 1
		JSON.NUMINCRBY k $.a 1
		TS.CREATERULE a b AGGREGATION avg 1
		MIGRATE localhost 1 k 0 0
		EVAL "while true do end" 1 k`) {
		if got, err := s.tryWrite(r.newCall(parse(line))); got.kind != accepted || err != nil {
			t.Errorf("%s: %s, %v", line, got.detail, err)
		}
	}
	if got, err := s.compile(strings.Repeat(" ", maxScratchString+1)); got != skip(longScript) || err != nil {
		t.Errorf("a long script: %v, %v", got, err)
	}
	got, err := s.compile("while true do end")
	info, _ := s.conn.Do("INFO")
	if fields := client.ParseInfo(info.Text); fields.Keys() > 0 || fields.Int("used_memory_peak") > 128<<20 {
		t.Errorf("%d keys are left, after a peak of %s", fields.Keys(), fields["used_memory_peak_human"])
	}
	if got.kind != accepted || err != nil {
		t.Errorf("an endless script: %s, %v", got.detail, err)
	}
}

func TestPasswordsAreNotShown(t *testing.T) {
	r := &run{Options: Options{New: whole("")}}
	for _, line := range []string{
		"AUTH s3cret", "HELLO 3 AUTH u s3cret", "MIGRATE h 1 k 0 1 AUTH s3cret", "ACL SETUSER u >s3cret", "X.Y s3cret",
	} {
		if shown := r.newCall(parse(line)).String(); strings.Contains(shown, "s3cret") {
			t.Errorf("shown as %s", shown)
		}
	}
}

func TestSameFloat(t *testing.T) {
	if !sameFloat("1.1000000000000001", "1.1") || sameFloat("1.1", "1.2") ||
		sameFloat("9007199254740992", "9007199254740993") {
		t.Error("want only the two spellings of 1.1 to be the same")
	}
}
