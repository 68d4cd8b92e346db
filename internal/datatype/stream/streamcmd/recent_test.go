package streamcmd_test

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"testing"

	"sigrun/internal/command"
	"sigrun/internal/datatype/cmdtest"
	"sigrun/internal/testkit"
)

// run runs command lines that are separated by semicolons, and returns the last reply.
func run(t *testing.T, r *cmdtest.Rig, lines string) (last testkit.Reply) {
	t.Helper()
	for line := range strings.SplitSeq(lines, ";") {
		last = r.Ask(t, strings.Fields(line)...)
		if last.IsError() {
			t.Fatalf("%s: %s", line, last)
		}
	}
	return last
}

// fill adds the entries 1-0 to n-0.
func fill(r *cmdtest.Rig, key string, n int) {
	for i := range n {
		r.Line(fmt.Sprintf("XADD %s %d f %s", key, i+1, strings.Repeat("v", i%13+1)))
	}
}

func idsOf(entries testkit.Reply) string {
	var ids []string
	for _, e := range entries.Elems {
		ids = append(ids, strings.TrimSuffix(e.Elems[0].Text, "-0"))
	}
	return strings.Join(ids, " ")
}

// TestProducersOfRedisReplayed replays idempotent XADDs as Redis propagates them. The primary's decision on duplicates
// overrides our own records.
func TestProducersOfRedisReplayed(t *testing.T) {
	for lines, want := range map[string]string{
		"XADD s IDMP p i * f v":                                    "1 2 -> 2-0",
		"XADD s IDMP p i 2 f v":                                    "1 2 -> 2-0",
		"XADD s IDMP p i 3 f v":                                    "1 2 3 -> 3-0",
		"XADD s MAXLEN ~ 0 IDMP p forgotten * f v":                 "1 2 -> 2-0",
		"XADD s MAXLEN 0 IDMPAUTO forgotten 1 f v":                 "1 2 -> 2-0",
		"XADD s IDMP p j MAXLEN = 1 ACKED LIMIT 1 3 f v":           "3 -> 2-0",
		"XIDMPRECORD s p i 1":                                      "1 2 -> 1-0",
		"XIDMPRECORD s p i 77":                                     "1 2 -> 77-0",
		"XCFGSET s IDMP-MAXSIZE 100":                               "1 2 -> 1700000000000-0",
		"XACK s sigrun-effect XIDMPRECORD p i 1":                   "1 2 -> 1-0",
		"XACK s sigrun-effect XCFGSET IDMP-MAXSIZE 9; XDEL s 1 2 ": " -> 1700000000000-0",
	} {
		r := newRig(t)
		r.Ctx.Origin = command.FromReplay
		run(t, r, "XADD s 1 f v; XADD s IDMP p i 2 f v;"+lines)
		r.Ctx.Origin = 0
		if got := idsOf(run(t, r, "XRANGE s - +")) + " -> " + run(t, r, "XADD s IDMP p i * f v").Text; got != want {
			t.Errorf("%s: got %q, want %q", lines, got, want)
		}
	}
}

// TestAckedTrimOfRedisReplayed checks against the results of Redis 8.8, whose trimming stops at a block boundary. Redis
// propagates "~" as "=" with the resulting length.
func TestAckedTrimOfRedisReplayed(t *testing.T) {
	for line, want := range map[string]string{
		"XTRIM s MAXLEN 8 ACKED":   "1 2 3 4 5 6 7 8 9 10",
		"XTRIM s MAXLEN 7 ACKED":   "1 2 3 4 8 9 10",
		"XTRIM s MAXLEN = 8 ACKED": "1 2 3 4 7 8 9 10",
		"XTRIM s MINID 7 ACKED":    "1 2 3 4 7 8 9 10",
		// No trimming with "~" can have come to this length.
		"XGROUP SETID s g 5; XTRIM s MAXLEN = 8 ACKED": "1 2 3 4 5 6 7 8 9 10",
	} {
		r := newRig(t)
		fill(r, "s", 10)
		run(t, r, "XGROUP CREATE s g $; XCLAIM s g c 0 1 2 3 4 FORCE")
		r.Ctx.Origin = command.FromReplay
		run(t, r, line)
		deleted, _ := run(t, r, "XINFO STREAM s").Get("max-deleted-entry-id")
		if got := idsOf(run(t, r, "XRANGE s - +")); got != want || deleted.Text != "0-0" {
			t.Errorf("%s: got %s, deleted up to %s; want %s", line, got, deleted.Text, want)
		}
	}
}

// replicated is a client of a server with replicas.
type replicated struct{ command.Caller }

func (replicated) Replicated() bool { return true }

func TestRecentCommandsReachReplicasOutsideTransactions(t *testing.T) {
	r := newRig(t)
	r.Ctx.Caller = replicated{}
	run(t, r, "XADD s 1 f v; XGROUP CREATE s g 0; XCFGSET s IDMP-MAXSIZE 5; XADD s IDMP p i * f v")
	if !r.Ctx.Outcome.Effects.Unwrapped || r.Effects()[1] != "XIDMPRECORD s p i 1700000000000-0" {
		t.Errorf("effects = %q, want a plain XIDMPRECORD second, without MULTI", r.Effects())
	}
	r.Ctx.Origin = command.FromTransaction
	run(t, r, "XNACK s g FAIL IDS 1 1 FORCE")
	if want := []string{"XACK s sigrun-effect XNACK g FAIL IDS 1 1 FORCE"}; !slices.Equal(r.Effects(), want) {
		t.Errorf("effects in a transaction = %q, want %q", r.Effects(), want)
	}
}

func TestDisguiseIsOnlyForPrimaries(t *testing.T) {
	r := newRig(t)
	run(t, r, "XADD s 1 f v; XGROUP CREATE s g 0; XACK s sigrun-effect XNACK g FAIL IDS 1 1 FORCE")
	if n := run(t, r, "XPENDING s g").Elems[0].Int(); n != 0 {
		t.Error("a client has released an entry by XACK")
	}
	r.Ctx.Origin = command.FromReplay
	for _, rest := range []string{"XNACK", "XNACK g", "XIDMPRECORD p i", "XCFGSET"} {
		if reply := r.Line("XACK s sigrun-effect " + rest); reply[0] != '-' {
			t.Errorf("%s = %q, want an error", rest, reply)
		}
	}
}

// TestMaxSize wants, for each limit, the longest reply that is within it.
func TestMaxSize(t *testing.T) {
	r := newRig(t)
	fill(r, "a", 11)
	fill(r, "b", 3)
	for _, proto3 := range []bool{false, true} {
		r.Ctx.W.Proto3 = proto3
		want := r.Line("XREAD MAXCOUNT 1 STREAMS a b 0 0")
		for count := 2; count <= 14; count++ {
			longer := r.Line(fmt.Sprintf("XREAD MAXCOUNT %d STREAMS a b 0 0", count))
			for size, want := range map[int]string{len(longer) - 1: want, len(longer): longer} {
				if got := r.Line("XREAD MAXSIZE " + strconv.Itoa(size) + " STREAMS a b 0 0"); got != want {
					t.Fatalf("%d bytes: got %q, want %q", size, got, want)
				}
			}
			want = longer
		}
	}
}

// Redis 8.8 forgets CLAIM once it has read a history.
func TestClaimAfterAHistory(t *testing.T) {
	r := newRig(t)
	run(t, r, "XGROUP CREATE a g 0 MKSTREAM; XADD b 1 f v; XGROUP CREATE b g 0; XREADGROUP GROUP g old STREAMS b >")
	streams := run(t, r, "XREADGROUP GROUP g c CLAIM 0 STREAMS a b 0 >").Elems
	if len(streams) != 2 || idsOf(streams[1].Elems[1]) != "1" {
		t.Errorf("got %v, want two streams, the second with entry 1", streams)
	}
}

func TestLongEffectsAreSplit(t *testing.T) {
	r := newRig(t)
	fill(r, "s", 1500)
	run(t, r, "XGROUP CREATE s g 0; XREADGROUP GROUP g c STREAMS s >; XTRIM s MAXLEN 0 DELREF")
	var lengths []int
	for _, effect := range r.Effects() {
		lengths = append(lengths, len(strings.Fields(effect)))
	}
	if !slices.Equal(lengths, []int{3 + 1000, 3 + 500, 4}) {
		t.Errorf("effects have %v words, want [1003 503 4]", lengths)
	}
}

func TestStreamKeepsTheSettingsOfItsCreation(t *testing.T) {
	r := newRig(t)
	limits := r.Ctx.Settings.Limits
	limits.IDMPSeconds, limits.IDMPRecords = 7, 8
	run(t, r, "XADD s 1 f v")
	limits.IDMPSeconds = 9
	run(t, r, "XADD s IDMP p i * f v")
	if got := r.Effects()[1]; got != "XCFGSET s IDMP-DURATION 7 IDMP-MAXSIZE 8" {
		t.Errorf("effect = %q, want XCFGSET s IDMP-DURATION 7 IDMP-MAXSIZE 8", got)
	}
}
