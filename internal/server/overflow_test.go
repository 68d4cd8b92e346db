package server

import (
	"fmt"
	"slices"
	"strings"
	"sync/atomic"
	"testing"

	"sigrun/internal/command"
	"sigrun/internal/memory"
	"sigrun/internal/memory/budget"
	"sigrun/internal/net/netio"
	"sigrun/internal/testkit"
)

// overflowRig is a server whose memory ends in the middle of a reply.
type overflowRig struct {
	*slowRig
	client  *testkit.Client
	starved atomic.Pointer[starvation]
	words   *strings.Replacer // for what does not fit into a sample's line
}

// starvation says that a command has no memory left once it has written some bytes of its reply.
type starvation struct {
	spec  *command.Spec
	after int
}

// longText is so long that even half of a large reply has to ask for memory.
const longText = 550_000

func startOverflowing(t *testing.T) *overflowRig {
	r := &overflowRig{slowRig: startSlow(t, netio.DriverAuto, 1)}
	r.client = r.dial()
	const limit = 1 << 30
	full := &budget.Pool{Limiter: &memory.Limiter{Measure: func() int64 { return limit }}, Usage: r.engine.Memory.Usage}
	full.Limiter.Configure(limit, true)
	r.withAllPartitions(func() {
		for id := range r.table.Len() {
			spec := r.table.ByID(id)
			run := spec.Run
			if run == nil {
				continue
			}
			spec.Run = func(c *command.Ctx) error {
				if s := r.starved.Load(); s != nil && s.spec == spec {
					defer func(usual *budget.Pool) { c.Settings.Memory = usual }(c.Settings.Memory)
					c.Settings.Memory, c.W.Limit = full, len(c.W.Buf)+s.after
				}
				return run(c)
			}
		}
	})
	const library = "#!lua name=library\nserver.register_function('f', function() end)"
	r.look.MustDo("FUNCTION", "LOAD", library)
	r.look.MustDo("SET", "k", "v")
	r.words = strings.NewReplacer("LIBRARY", library, "PAYLOAD", r.look.MustDo("DUMP", "k").Text,
		"FUNCTIONS", r.look.MustDo("FUNCTION", "DUMP").Text)
	return r
}

// parse splits text into commands, in which each * becomes size bytes.
func (r *overflowRig) parse(text string, size int) (commands [][]string) {
	for line := range strings.FieldsFuncSeq(text, func(c rune) bool { return c == ';' || c == '\n' }) {
		words := strings.Fields(line)
		for i, word := range words {
			words[i] = r.words.Replace(strings.ReplaceAll(word, "*", strings.Repeat("x", size)))
		}
		commands = append(commands, words)
	}
	return commands
}

func (r *overflowRig) specOf(call []string) *command.Spec {
	spec := r.table.Lookup([]byte(call[0]))
	if spec != nil && len(spec.Sub) > 0 {
		return spec.LookupSub([]byte(call[1]))
	}
	return spec
}

// fixturesOf returns the commands that make the data for a call.
func (r *overflowRig) fixturesOf(call []string, size int) (commands [][]string) {
	for _, word := range slices.Compact(slices.Sorted(slices.Values(call))) {
		commands = append(commands, r.parse(fixtures[word], size)...)
	}
	return commands
}

func (r *overflowRig) reset(commands [][]string) {
	r.starved.Store(nil)
	r.look.MustDo("FLUSHALL", "SYNC")
	for _, c := range commands {
		r.look.MustDo(c...)
	}
}

// state returns what a change would alter. A digest leaves out the groups of a stream.
func (r *overflowRig) state() string {
	state := r.look.MustDo("DEBUG", "DIGEST").Text
	for _, key := range []string{"stream", "pending"} {
		if r.look.MustDo("EXISTS", key).Int() == 1 {
			info := r.look.MustDo("XINFO", "GROUPS", key)
			pending := r.look.MustDo("XPENDING", key, "g", "-", "+", "9")
			for _, entry := range pending.Elems {
				state += fmt.Sprint(entry.Elems[0], entry.Elems[1], entry.Elems[3])
			}
			state += string(info.Raw)
		}
	}
	return state
}

// way is how a call reaches its handler. It returns the call's own reply, and the state of the data before it.
type way func(r *overflowRig, call []string, data [][]string, s *starvation) (reply testkit.Reply, before string)

// wrapped is the way of a call within other requests.
func wrapped(requests func(call []string) [][]string) way {
	return func(r *overflowRig, call []string, data [][]string, s *starvation) (testkit.Reply, string) {
		r.reset(data)
		before := r.state()
		r.starved.Store(s)
		replies := r.client.Pipeline(requests(call)...)
		reply := replies[len(replies)-1]
		if len(replies) > 1 && !reply.IsError() {
			reply = reply.Elems[len(reply.Elems)-1]
		}
		return reply, before
	}
}

// blocked is the way of a call that waits until its data arrives.
func blocked(r *overflowRig, call []string, data [][]string, s *starvation) (testkit.Reply, string) {
	r.reset(data)
	before := r.state()
	r.reset(nil)
	if data[0][0] == "XGROUP" { // there is no waiting for a group
		r.look.MustDo(data[0]...)
		data = data[1:]
	}
	r.client.Send(call...)
	r.await("blocked_clients", 1)
	r.starved.Store(s)
	r.look.Pipeline(slices.Concat([][]string{{"MULTI"}}, data, [][]string{{"EXEC"}})...)
	reply, err := r.client.Receive()
	testkit.NoError(r.t, err)
	return reply, before
}

func waysOf(spec *command.Spec, call []string) map[string]way {
	ways := map[string]way{
		"alone": wrapped(func(call []string) [][]string { return [][]string{call} }),
		"in a transaction": wrapped(func(call []string) [][]string {
			return [][]string{{"MULTI"}, call, {"EXEC"}}
		}),
		"after a message": wrapped(func(call []string) [][]string {
			return [][]string{{"MULTI"}, {"PUBLISH", "channel", "sent"}, call, {"EXEC"}}
		}),
	}
	if !spec.Is(command.NoScript) && !slices.Contains(call, "BLOCK") {
		ways["in a script"] = wrapped(func(call []string) [][]string {
			return [][]string{append([]string{"EVAL", "return server.call(unpack(ARGV))", "0"}, call...)}
		})
	}
	if spec.Is(command.Blocking) && (call[0][0] == 'B' || slices.Contains(call, "BLOCK")) {
		ways["after blocking"] = blocked
	}
	return ways
}

// check lets the memory end at several places in the reply to a call.
func (r *overflowRig) check(call []string, size int) {
	spec, data := r.specOf(call), r.fixturesOf(call, size)
	for name, run := range waysOf(spec, call) {
		whole, _ := run(r, call, data, nil)
		if whole.IsError() {
			r.t.Errorf("%.40q %s fails with enough memory: %s", call, name, whole)
			continue
		}
		places := []int{-1}
		if size == longText && name != "after a message" {
			places = append(places, len(whole.String())/2)
		}
		for _, after := range places {
			reply, before := run(r, call, data, &starvation{spec, after})
			r.starved.Store(nil)
			isCut := len(reply.Elems) != len(whole.Elems) || len(reply.String()) < len(whole.String())*9/10
			switch refused := reply.Cause() == "OOM"; {
			case refused && r.state() != before:
				r.t.Errorf("%.40q %s is refused after %d bytes, but has changed the data", call, name, after)
			case refused:
			case reply.IsError() || isCut:
				r.t.Errorf("%.40q %s, with memory for %d bytes, answers %.90q", call, name, after, reply)
			case size == longText && (call[1] != "text" || name != "alone"): // that string is sent without a copy
				r.t.Errorf("%.40q %s writes %d bytes into memory for %d", call, name, len(reply.String()), after)
			}
		}
	}
}

func TestEveryWriteAnswersInFullOrChangesNothing(t *testing.T) {
	testkit.SlowUnderRace(t)
	r := startOverflowing(t)
	sampled := map[*command.Spec]bool{}
	for size, samples := range map[int]string{1: smallReplies, longText: largeReplies} {
		for _, call := range r.parse(samples, size) {
			if len(call) > 0 && r.specOf(call) != nil { // a module may have been removed
				sampled[r.specOf(call)] = true
				r.check(call, size)
			}
		}
	}
	for id := range r.table.Len() {
		spec := r.table.ByID(id)
		if spec.Is(command.Write) && !spec.Is(command.ReplayOnly) && !sampled[spec] && onlyOK[spec.Name] == "" {
			t.Errorf("%s needs a sample in largeReplies or smallReplies", spec.Name)
		}
	}
}

// What a transaction or script has read may be the only copy, once a later command of it has deleted the key.
func TestNothingRunsAfterARefusedReply(t *testing.T) {
	r := startOverflowing(t)
	for _, requests := range [][][]string{
		r.parse("MULTI; LRANGE list 0 -1; DEL list; EXEC", 0),
		r.parse("MULTI; DEL missing; LPOP list 4; SET done 1; EXEC", 0),
		r.parse("MULTI; GET text; LRANGE list 0 -1; DEL list; EXEC", 0),
		{{"EVAL", "local all = server.pcall('LRANGE', 'list', 0, -1) server.call('DEL', 'list') return all", "0"}},
		{{"EVAL", "pcall(server.call, 'LRANGE', 'list', 0, -1) return server.call('DEL', 'list')", "0"}},
		{{"MULTI"}, {"EVAL", "return server.call('LRANGE', 'list', 0, -1)", "0"}, {"DEL", "list"}, {"EXEC"}},
	} {
		r.reset(r.fixturesOf([]string{"list", "text"}, longText))
		before, name := r.state(), "lrange"
		if strings.Contains(fmt.Sprint(requests), "LPOP") {
			name = "lpop"
		}
		r.starved.Store(&starvation{r.table.Lookup([]byte(name)), 0})
		replies := r.client.Pipeline(requests...)
		if reply := replies[len(replies)-1]; reply.Cause() != "OOM" || r.state() != before {
			t.Errorf("%q answers %.90q; the data is as before: %v", requests, reply.Raw, r.state() == before)
		}
	}
}

// A transaction that has written goes on after an error, as in Valkey. But it keeps the keys that nobody has seen.
func TestTransactionKeepsWhatItCouldNotShow(t *testing.T) {
	r := startOverflowing(t)
	r.reset(r.fixturesOf([]string{"list"}, longText))
	r.starved.Store(&starvation{r.table.Lookup([]byte("lrange")), 0})
	replies := r.client.Pipeline(r.parse("MULTI; DECR a; LRANGE list 0 -1; DEL list; INCR b; EXEC", 0)...)
	got := replies[len(replies)-1].Elems
	if len(got) != 4 || got[0].Int() != -1 || got[1].Cause() != "OOM" || got[2].Cause() != "OOM" || got[3].Int() != 1 {
		t.Errorf("EXEC answers %.200q", got)
	}
	wantText(t, r.look.MustDo("LLEN", "list"), "4")
}

// A second mention of a stream reads what the first has delivered, so the reply can only end before it.
func TestRepeatedStreamEndsTheReply(t *testing.T) {
	r := startOverflowing(t)
	call := r.parse("XREADGROUP GROUP g c COUNT 2 STREAMS stream stream > >", 0)[0]
	reply, _ := waysOf(r.specOf(call), call)["alone"](r, call, r.fixturesOf(call, longText),
		&starvation{r.specOf(call), 3 * longText})
	pending := r.look.MustDo("XPENDING", "stream", "g").Elems[0].Int()
	if len(reply.Elems) != 1 || len(reply.Elems[0].Elems[1].Elems) != 2 || pending != 2 {
		t.Errorf("the reply is %.90q, and %d entries are pending; want two entries in both", reply.Raw, pending)
	}
}
