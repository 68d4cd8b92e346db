package streamcmd_test

import (
	"cmp"
	"fmt"
	"maps"
	"math"
	"slices"
	"strings"
	"testing"

	"pgregory.net/rapid"

	"sigrun/internal/base/clock"
	"sigrun/internal/command"
	"sigrun/internal/datatype/cmdtest"
	"sigrun/internal/testkit"
)

// The model is a stream in slices and maps. An entry is a number n, and has the ID 9000000000000-n. That is far
// enough ahead of the clock for "*" to give the next number.
type (
	model struct {
		t       *testing.T
		primary *cmdtest.Rig
		replica *cmdtest.Rig // gets the effects

		entries   []int
		last      int
		groups    map[string]*modelGroup
		producers map[string][]modelRecord
		maxSize   int
		turn      int // counts the changes of pending entries
	}
	modelGroup struct {
		last    int
		pending map[int]modelNack
	}
	modelNack struct {
		owner string // "" if released
		time  clock.UnixMilli
		count int64
		turn  int
	}
	modelRecord struct {
		iid   string
		entry int
	}
)

var (
	groupNames = []string{"g", "h"}
	modes      = rapid.SampledFrom([]string{"KEEPREF", "DELREF", "ACKED"})
)

func idOf(n int) string { return fmt.Sprint("9000000000000-", n) }

func list(items []string) string { return "*[" + strings.Join(items, " ") + "]" }

// expect runs a command on the primary, and its effects on the replica.
func (m *model) expect(t *rapid.T, want, format string, args ...any) {
	line := fmt.Sprintf(format, args...)
	t.Log(line)
	if got := testkit.Show(m.primary.Ask(m.t, strings.Fields(line)...)); got != want {
		t.Fatalf("%s:\n got %s\nwant %s", line, got, want)
	}
	m.replica.SetNow(m.primary.Now())
	for _, effect := range m.primary.Effects() {
		if reply := m.replica.Line(effect); reply[0] == '-' {
			t.Fatalf("the replica rejects the effect %s: %s", effect, reply)
		}
	}
}

func (m *model) drawGroup(t *rapid.T) (string, *modelGroup) {
	name := rapid.SampledFrom(groupNames).Draw(t, "group")
	return name, m.groups[name]
}

// drawIDs returns some numbers, and the arguments that name them.
func (m *model) drawIDs(t *rapid.T) (numbers []int, args string) {
	numbers = rapid.SliceOfN(rapid.IntRange(max(m.last-12, 1), m.last+1), 1, 5).Draw(t, "ids")
	args = fmt.Sprint("IDS ", len(numbers))
	for _, n := range numbers {
		args += " " + idOf(n)
	}
	return numbers, args
}

func (m *model) needs(n int) bool {
	for _, g := range m.groups {
		if _, pending := g.pending[n]; pending || n > g.last {
			return true
		}
	}
	return false
}

// remove deletes an entry in a mode, and returns what XDELEX answers.
func (m *model) remove(n int, mode string) int {
	if mode == "DELREF" {
		for _, g := range m.groups {
			delete(g.pending, n)
		}
	}
	i := slices.Index(m.entries, n)
	switch {
	case i < 0:
		return -1
	case mode == "ACKED" && m.needs(n):
		return 2
	}
	m.entries = slices.Delete(m.entries, i, i+1)
	return 1
}

func (m *model) setPending(g *modelGroup, n int, nack modelNack) {
	m.turn++
	nack.turn = m.turn
	g.pending[n] = nack
}

func (m *model) add(t *rapid.T) {
	producer := rapid.SampledFrom([]string{"p", "q"}).Draw(t, "producer")
	for _, i := range rapid.SliceOfN(rapid.IntRange(0, 8), 1, 6).Draw(t, "iids") {
		iid, records := fmt.Sprint("i", i), m.producers[producer]
		at := slices.IndexFunc(records, func(r modelRecord) bool { return r.iid == iid })
		if at < 0 {
			m.last++
			m.entries = append(m.entries, m.last)
			records = append(records, modelRecord{iid, m.last})
			m.producers[producer], at = records[max(len(records)-m.maxSize, 0):], len(records)-1
		}
		m.expect(t, `"`+idOf(records[at].entry)+`"`, "XADD s IDMP %s %s * f v", producer, iid)
	}
}

func (m *model) configure(t *rapid.T) {
	size := rapid.IntRange(1, 4).Draw(t, "size")
	if size != m.maxSize {
		clear(m.producers)
	}
	m.maxSize = size
	m.expect(t, "+OK", "XCFGSET s IDMP-MAXSIZE %d", size)
}

func (m *model) trim(t *rapid.T) {
	mode, byID := modes.Draw(t, "mode"), rapid.Bool().Draw(t, "by ID")
	limit := rapid.IntRange(0, len(m.entries)).Draw(t, "limit")
	before := len(m.entries)
	for _, n := range slices.Clone(m.entries) {
		if byID && n < m.last-limit || !byID && len(m.entries) > limit {
			m.remove(n, mode)
		}
	}
	threshold := fmt.Sprint("MAXLEN ", limit)
	if byID {
		threshold = "MINID " + idOf(m.last-limit)
	}
	m.expect(t, fmt.Sprint(":", before-len(m.entries)), "XTRIM s %s %s", threshold, mode)
}

func (m *model) delete(t *rapid.T) {
	mode := modes.Draw(t, "mode")
	numbers, ids := m.drawIDs(t)
	var want []string
	for _, n := range numbers {
		want = append(want, fmt.Sprint(":", m.remove(n, mode)))
	}
	m.expect(t, list(want), "XDELEX s %s %s", mode, ids)
}

func (m *model) ackAndDelete(t *rapid.T) {
	name, g := m.drawGroup(t)
	mode := modes.Draw(t, "mode")
	numbers, ids := m.drawIDs(t)
	var want []string
	for _, n := range numbers {
		_, pending := g.pending[n]
		delete(g.pending, n)
		switch {
		case !pending:
			want = append(want, ":-1")
		case mode == "ACKED" && m.needs(n):
			want = append(want, ":2")
		default:
			m.remove(n, mode)
			want = append(want, ":1")
		}
	}
	m.expect(t, list(want), "XACKDEL s %s %s %s", name, ids, mode)
}

func (m *model) ack(t *rapid.T) {
	name, g := m.drawGroup(t)
	for _, n := range slices.Sorted(maps.Keys(g.pending)) {
		if rapid.Bool().Draw(t, "ack") {
			delete(g.pending, n)
			m.expect(t, ":1", "XACK s %s %s", name, idOf(n))
		}
	}
}

func (m *model) release(t *rapid.T) {
	name, g := m.drawGroup(t)
	mode := rapid.SampledFrom([]string{"SILENT", "FAIL", "FATAL"}).Draw(t, "mode")
	force := rapid.SampledFrom([]string{"", "FORCE"}).Draw(t, "force")
	numbers, ids := m.drawIDs(t)
	released := 0
	for _, n := range numbers {
		nack, pending := g.pending[n]
		if pending || force != "" && slices.Contains(m.entries, n) {
			counts := map[string]int64{"SILENT": max(nack.count-1, 0), "FAIL": nack.count, "FATAL": math.MaxInt64}
			m.setPending(g, n, modelNack{count: counts[mode]})
			released++
		}
	}
	m.expect(t, fmt.Sprint(":", released), "XNACK s %s %s %s %s", name, mode, ids, force)
}

func (m *model) read(t *rapid.T) {
	name, g := m.drawGroup(t)
	consumer := rapid.SampledFrom([]string{"c", "xnack"}).Draw(t, "consumer")
	count, minIdle := rapid.IntRange(1, 6).Draw(t, "count"), rapid.Int64Range(0, 4).Draw(t, "idle")
	now := m.primary.Now()
	var got []string
	deliver := func(n int, idle, before int64) {
		got = append(got, fmt.Sprintf(`*["%s" *["f" "v"] :%d :%d]`, idOf(n), idle, before))
		m.setPending(g, n, modelNack{owner: consumer, time: now, count: min(before, math.MaxInt64-1) + 1})
	}
	byIdleTime := func(a, b int) int {
		return cmp.Or(cmp.Compare(g.pending[a].time, g.pending[b].time), g.pending[a].turn-g.pending[b].turn)
	}
	for _, n := range slices.SortedFunc(maps.Keys(g.pending), byIdleTime) {
		if nack := g.pending[n]; len(got) < count && now.MillisSince(nack.time) >= minIdle &&
			slices.Contains(m.entries, n) {
			deliver(n, now.MillisSince(nack.time), nack.count)
		}
	}
	for _, n := range m.entries {
		if len(got) < count && n > g.last {
			g.last = n
			deliver(n, 0, 0)
		}
	}
	want := `*[*["s" ` + list(got) + "]]"
	if len(got) == 0 {
		want = "*nil"
	}
	m.expect(t, want, "XREADGROUP GROUP %s %s COUNT %d CLAIM %d STREAMS s >", name, consumer, count, minIdle)
}

// reload replaces the primary's stream by a copy, and the replica's by a DUMP payload. The primary is never restored,
// because RDB loses the order of deliveries within a millisecond.
func (m *model) reload(t *rapid.T) {
	m.expect(t, ":1", "COPY s other REPLACE")
	m.expect(t, "+OK", "RENAME other s")
	payload := m.primary.Ask(m.t, "DUMP", "s").Text
	if reply := m.replica.Do("RESTORE", "s", "0", payload, "REPLACE"); reply != "+OK\r\n" {
		t.Fatalf("RESTORE = %q, want OK", reply)
	}
}

// compare checks the entries, pending entries and numbers of producers of both servers.
func (m *model) compare(t *rapid.T) {
	want := map[string]string{}
	var entries []string
	for _, n := range m.entries {
		entries = append(entries, fmt.Sprintf(`*["%s" *["f" "v"]]`, idOf(n)))
	}
	want["XRANGE s - +"] = list(entries)
	for name, g := range m.groups {
		var rows []string
		for _, n := range slices.Sorted(maps.Keys(g.pending)) {
			nack, idle := g.pending[n], int64(-1)
			if nack.owner != "" {
				idle = m.primary.Now().MillisSince(nack.time)
			}
			rows = append(rows, fmt.Sprintf(`*["%s" "%s" :%d :%d]`, idOf(n), nack.owner, idle, nack.count))
		}
		want["XPENDING s "+name+" - + 1000"] = list(rows)
	}
	m.replica.SetNow(m.primary.Now())
	for line, want := range want {
		for _, r := range []*cmdtest.Rig{m.primary, m.replica} {
			if got := testkit.Show(r.Ask(m.t, strings.Fields(line)...)); got != want {
				t.Fatalf("%s (replica: %v):\n got %s\nwant %s", line, r == m.replica, got, want)
			}
		}
	}
	for _, field := range []string{"max-deleted-entry-id", "pids-tracked", "iids-tracked", "iids-added"} {
		want, _ := m.primary.Ask(m.t, "XINFO", "STREAM", "s").Get(field)
		if got, _ := m.replica.Ask(m.t, "XINFO", "STREAM", "s").Get(field); got.Text != want.Text {
			t.Fatalf("%s is %s, but %s on the replica", field, want, got)
		}
	}
}

// TestModel drives a stream and a naive model with the commands of Redis 8, and a replica with their effects.
func TestModel(t *testing.T) {
	primary, replica := newRig(t), newRig(t)
	replica.Ctx.Origin = command.FromReplay
	rapid.Check(t, func(rt *rapid.T) {
		m := &model{
			t: t, primary: primary, replica: replica, last: 1, entries: []int{1}, maxSize: 100,
			groups: map[string]*modelGroup{}, producers: map[string][]modelRecord{},
		}
		primary.Line("DEL s")
		replica.Line("DEL s")
		m.expect(rt, `"`+idOf(1)+`"`, "XADD s %s f v", idOf(1))
		for _, name := range groupNames {
			m.groups[name] = &modelGroup{pending: map[int]modelNack{}}
			m.expect(rt, "+OK", "XGROUP CREATE s %s 0", name)
		}
		rt.Repeat(map[string]func(*rapid.T){
			"add": m.add, "add more": m.add, "configure": m.configure, "trim": m.trim, "delete": m.delete,
			"ack and delete": m.ackAndDelete, "ack": m.ack, "release": m.release, "read": m.read, "read more": m.read,
			"reload": m.reload, "wait": func(*rapid.T) { primary.Advance(2) },
		})
		m.compare(rt)
	})
}
