package streamcmd_test

import (
	"fmt"
	"strings"
	"testing"

	"pgregory.net/rapid"

	"sigrun/internal/command"
	"sigrun/internal/datatype/cmdtest"
	"sigrun/internal/datatype/keycmd"
	"sigrun/internal/datatype/stream/streamcmd"
	"sigrun/internal/datatype/stringcmd"
	"sigrun/internal/storage/value"
)

// blockEntries is how many entries a block of a test takes.
const blockEntries = 3

func newRig(t testing.TB) *cmdtest.Rig {
	r := cmdtest.New(t, streamcmd.Handlers(), keycmd.Handlers(), stringcmd.Handlers())
	r.Ctx.Settings.Limits = &value.Limits{StreamBytes: 4096, StreamNodes: blockEntries}
	return r
}

func TestScripts(t *testing.T) { cmdtest.Scripts(t, "testdata", newRig) }

// TestAllocs checks that the hot commands do not allocate.
func TestAllocs(t *testing.T) {
	r := newRig(t)
	r.Ctx.Settings.Limits.StreamNodes = 100
	for i := range 1000 {
		r.Line(fmt.Sprintf("xadd s %d-1 field value%d", i+1, i))
	}
	r.Line("xgroup create s g 0")
	r.Line("xgroup create s h 0")
	r.Line("xreadgroup group h c streams s >")
	cmdtest.Allocs(t, r,
		"xadd s 5000-* field value",
		"xadd s maxlen 1000 5000-* field value",
		"xadd s maxlen ~ 1000 5000-* field value",
		"xlen s",
		"xrange s 500 + count 10",
		"xrevrange s + - count 10",
		"xread count 10 streams s 500",
		"xread streams s $",
		"xreadgroup group g c count 1 streams s >",
		"xreadgroup group h c count 10 streams s 0",
		"xack s h 1000-1",
		"xpending s h - + 10",
		"xdel s 77-1",
		"xtrim s maxlen 1000",
		"xclaim s h d 0 900-1",
		"xreadgroup group h c claim 0 count 5 streams s >",
		"xackdel s h acked ids 1 901-1",
		"xdelex s delref ids 1 902-1",
		"xnack s h fail ids 1 903-1",
	)
}

// TestConsumersPropagated checks that a new consumer is propagated even if it received nothing. Valkey omits it from
// the AOF.
func TestConsumersPropagated(t *testing.T) {
	r := newRig(t)
	r.Line("xgroup create s g 0 mkstream")
	for _, line := range []string{
		"xreadgroup group g %s streams s >",
		"xreadgroup group g %s noack streams s >",
		"xreadgroup group g %s streams s 0",
		"xclaim s g %s 0 1-1",
		"xautoclaim s g %s 0 0",
	} {
		name := strings.ReplaceAll(line, " ", "-")
		r.Line(fmt.Sprintf(line, name))
		if got := r.Effects(); len(got) != 1 || got[0] != "XGROUP CREATECONSUMER s g "+name {
			t.Errorf("%s: effects = %q, want only XGROUP CREATECONSUMER", line, got)
		}
		r.Line(fmt.Sprintf(line, name))
		if len(r.Effects()) != 0 {
			t.Errorf("%s again: effects = %q, want none", line, r.Effects())
		}
	}
}

// TestReplayed checks that replay accepts LIMIT with an exact threshold, which Valkey writes to its AOF.
func TestReplayed(t *testing.T) {
	r := newRig(t)
	for i := range 20 {
		r.Line(fmt.Sprintf("xadd s %d a b", i+1))
	}
	const line = "xadd s maxlen = 5 limit 1 100 a b"
	if got := r.Line(line); !strings.HasPrefix(got, "-ERR syntax error, LIMIT") {
		t.Errorf("from a client: got %q, want the LIMIT syntax error", got)
	}
	r.Ctx.Origin = command.FromReplay
	r.Line(line)
	if r.Line("xlen s") != ":5\r\n" {
		t.Errorf("XLEN after replay = %q, want 5", r.Line("xlen s"))
	}
}

// TestLagAndLastEntry checks a group's lag and XREAD's "+" against XRANGE.
func TestLagAndLastEntry(t *testing.T) {
	r := newRig(t)
	changes := rapid.SampledFrom([]string{
		"xadd s 0-* f #", "xadd s 0-* f #", "xadd s maxlen # 0-* f v", "xdel s 0-#", "xtrim s maxlen #",
		"xtrim s minid 0-#",
		"xreadgroup group g c count # streams s >", "xreadgroup group g c count 1 streams s >",
		"xgroup setid s g 0-#", "xgroup setid s g $ entriesread 100", "xgroup setid s g 0 entriesread 100",
	})
	rapid.Check(t, func(rt *rapid.T) {
		r.Line("del s")
		r.Line("xgroup create s g 0 mkstream entriesread 100")
		for range 40 {
			n := rapid.IntRange(0, 12).Draw(rt, "n")
			r.Line(strings.ReplaceAll(changes.Draw(rt, "change"), "#", fmt.Sprint(n)))
			group := r.Ask(t, "xinfo", "groups", "s").Elems[0]
			last, _ := group.Get("last-delivered-id")
			unread := len(r.Ask(t, "xrange", "s", "("+last.Text, "+").Elems)
			if lag, _ := group.Get("lag"); !lag.Nil && lag.Int() != int64(unread) {
				rt.Fatalf("group = %s, want a lag of %d or nil", group, unread)
			}
			want := r.Line("xrevrange s + - count 1")
			if want == "*0\r\n" {
				want = "*-1\r\n"
			}
			if got := r.Line("xread streams s +"); !strings.HasSuffix(got, want) {
				rt.Fatalf("the last entry: got %q, want %q", got, want)
			}
		}
	})
}

func TestCappedEntriesReadIsReplayed(t *testing.T) {
	r := newRig(t)
	r.Line("xadd s 1-1 f v")
	r.Line("xgroup create s g $ entriesread 100 mkstream")
	if got := r.Effects(); len(got) != 1 || got[0] != "xgroup create s g $ entriesread 1 mkstream" {
		t.Errorf("effects = %q, want the command with entriesread 1", got)
	}
}
