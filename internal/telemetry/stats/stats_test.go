package stats_test

import (
	"bytes"
	"fmt"
	"strings"
	"testing"
	"time"

	"sigrun/internal/base/clock"
	"sigrun/internal/storage/keyspace"
	"sigrun/internal/telemetry/stats"
)

func TestRate(t *testing.T) {
	var r stats.Rate
	now, count := clock.Mono(5*time.Second), int64(1000)
	r.Add(count, now) // the first sample only sets the baseline
	if r.PerSecond() != 0 {
		t.Errorf("rate after one sample = %v, want 0", r.PerSecond())
	}
	for range 16 {
		now = now.Add(time.Second / 10)
		count += 50
		r.Add(count, now)
	}
	if got := r.PerSecond(); got < 499 || got > 501 {
		t.Errorf("50 in each tenth of a second are %v per second, want 500", got)
	}
	now = now.Add(time.Second / 10)
	r.Add(0, now) // a counter reset counts as no growth
	for range 15 {
		now = now.Add(time.Second / 10)
		r.Add(0, now)
	}
	if got := r.PerSecond(); got != 0 {
		t.Errorf("rate without growth = %v, want 0", got)
	}
	r.Add(7, now) // no time has passed
	if got := r.PerSecond(); got != 0 {
		t.Errorf("rate after a sample at the same time = %v, want 0", got)
	}
}

func TestCommandLogCuts(t *testing.T) {
	var l stats.CommandLog
	long := bytes.Repeat([]byte{'x'}, 200)
	args := [][]byte{[]byte("MSET"), long}
	for i := range 40 {
		args = append(args, fmt.Appendf(nil, "%d", i))
	}
	l.Add(stats.Slow, stats.Entry{Args: args}, stats.LogLimits{Entries: 10, Args: 32, Bytes: 128})
	got := l.Get(stats.Slow, 1)[0].Args
	if len(got) != 32 {
		t.Fatalf("%d arguments are kept, want 32", len(got))
	}
	if want := strings.Repeat("x", 128) + "... (72 more bytes)"; string(got[1]) != want {
		t.Errorf("a long argument is kept as %q, want %q", got[1], want)
	}
	if want := "... (11 more arguments)"; string(got[31]) != want {
		t.Errorf("the last argument is %q, want %q", got[31], want)
	}
	long[0] = 'y'
	if got[1][0] != 'x' {
		t.Error("the command log keeps a view of the argument")
	}
}

func TestCommandLogIsBounded(t *testing.T) {
	var l stats.CommandLog
	for range 10 {
		l.Add(stats.LargeReply, stats.Entry{}, stats.LogLimits{Entries: 3, Args: 32, Bytes: 128})
	}
	if n := l.Len(stats.LargeReply); n != 3 {
		t.Errorf("%d entries are kept, want 3", n)
	}
	all := l.Get(stats.LargeReply, -1)
	if len(all) != 3 || all[0].ID != 9 || all[2].ID != 7 {
		t.Errorf("entries = %v, want IDs 9 to 7", all)
	}
	l.Reset(stats.LargeReply)
	l.Add(stats.LargeReply, stats.Entry{}, stats.LogLimits{Entries: 3, Args: 32, Bytes: 128})
	if id := l.Get(stats.LargeReply, 1)[0].ID; id != 10 {
		t.Errorf("after a reset ids go on with %d, want 10", id)
	}
	l.Add(stats.LargeReply, stats.Entry{}, stats.LogLimits{Entries: 0, Args: 32, Bytes: 128})
	if all := l.Get(stats.LargeReply, -1); len(all) != 1 || all[0].ID != 10 {
		t.Errorf("entries after Add with a limit of 0 = %v, want only ID 10", all)
	}
}

func TestKnownCodeIsCountedBeyondTheLimit(t *testing.T) {
	var e stats.Errors
	for i := range 1000 {
		e.Count(fmt.Sprintf("CODE%d x", i))
	}
	e.Count("CODE0 again")
	sum := map[string]uint64{}
	e.AddTo(sum)
	if sum["CODE0"] != 2 {
		t.Errorf("CODE0 is counted %d times, want 2", sum["CODE0"])
	}
}

func TestErrors(t *testing.T) {
	var e stats.Errors
	for _, text := range []string{"ERR a", "ERR b", "WRONGTYPE a", "WORD", ""} {
		e.Count(text)
	}
	sum := map[string]uint64{"ERR": 1}
	e.AddTo(sum)
	if e.Total != 5 || sum["ERR"] != 5 || sum["WRONGTYPE"] != 1 {
		t.Errorf("counts %v, total %d, want ERR 5, WRONGTYPE 1, total 5", sum, e.Total)
	}
	for i := range 1000 {
		e.CountCustom(fmt.Sprintf("CODE%d x", i))
	}
	e.Count("LOADING x")
	sum = map[string]uint64{}
	e.AddTo(sum)
	// Only 126 custom codes fit under the limit. The server's own codes are still added beyond it.
	if len(sum) != 130 || e.Total != 1006 || sum["ERRORSTATS_OVERFLOW"] != 1000-126 || sum["LOADING"] != 1 {
		t.Errorf("%d codes, %d errors, want 130, 1006 (874 overflow, 1 LOADING): %v", len(sum), e.Total, sum)
	}
	for i := range 1000 {
		e.Count(fmt.Sprintf("OTHER%d x", i))
	}
	clear(sum)
	e.AddTo(sum)
	if len(sum) != 256 {
		t.Errorf("%d codes are kept, want the hard limit of 256", len(sum))
	}
}

func TestMeter(t *testing.T) {
	ks, err := keyspace.New(keyspace.Options{Databases: 1})
	if err != nil {
		t.Fatal(err)
	}
	defer ks.Close()
	none := func() int64 { return 0 }
	m := stats.NewMeter(ks, none, func() (_, _ int64) { return 0, 0 })
	empty := m.Read()
	if empty.Startup != empty.Used() || empty.Peak < empty.Used() {
		t.Errorf("empty server: %+v, want Startup = Used <= Peak", empty)
	}
	workerLock := ks.NewWorkerLock()
	workerLock.Lock()
	tx := ks.NewTxn(workerLock, nil)
	tx.LockAll()
	value := bytes.Repeat([]byte{'x'}, 1000)
	for i := range 1000 {
		tx.Strings().Set(keyspace.KeyOf(fmt.Appendf(nil, "%d", i)), value, keyspace.NoExpiry)
	}
	full := m.Read()
	tx.Global().Flush(-1, false)
	tx.Unlock()
	workerLock.Unlock()
	if grown := full.Data - empty.Data; grown < 1_000_000 || grown > 1_200_000 {
		t.Errorf("1000 keys with 1 MB of values take %d bytes, want 1 to 1.2 MB", grown)
	}
	after := m.Read()
	if after.Data > empty.Data+10_000 || after.Peak < full.Used() || after.Resident < after.Data {
		t.Errorf("after a flush: %+v, want Data freed, Peak kept and Resident >= Data", after)
	}
}

func TestFullCommandLogIsNotCopied(t *testing.T) {
	const limit = 1000
	var l stats.CommandLog
	fill := func() {
		for range limit {
			l.Add(stats.Slow, stats.Entry{}, stats.LogLimits{Entries: limit, Args: 32, Bytes: 128})
		}
	}
	fill()
	if n := testing.AllocsPerRun(10, fill); n > 0 {
		t.Errorf("%v allocations for %d entries without arguments, want 0", n, limit)
	}
}

// The lengths are those of Valkey 9.1.
func TestLongErrorCodeCountsAsERR(t *testing.T) {
	var e stats.Errors
	longest := strings.Repeat("A", 30)
	e.CountCustom(longest + " x")
	e.CountCustom(longest + "A x")
	sum := map[string]uint64{}
	e.AddTo(sum)
	if sum[longest] != 1 || sum["ERR"] != 1 {
		t.Errorf("got %v, want the shorter code and ERR", sum)
	}
}
