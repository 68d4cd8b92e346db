package drive

import (
	"bufio"
	"strings"
	"testing"
	"time"

	"sigrun/internal/net/client"
	"sigrun/internal/net/resp"
	"sigrun/internal/repl"
	"sigrun/internal/testkit"
)

// A replica that is needed gives up the last copy of the data. A transient error must not cause that.
func TestNeedsReplica(t *testing.T) {
	const info, nobody = "$11\r\nrole:master", "*2\r\n$1\r\nc\r\n:0"
	parse := func(wire string) client.Reply {
		r, err := client.ReadReply(bufio.NewReader(strings.NewReader(wire + "\r\n")))
		testkit.NoError(t, err)
		return r
	}
	for _, c := range []struct {
		info, listeners string
		needed, known   bool
	}{
		{info, nobody, false, true},
		{info, "*2\r\n$1\r\nc\r\n:3", true, true},
		{info, "-NOPERM no rights", true, true},
		{"-ERR unknown command 'INFO'", nobody, true, true},
		{"-BUSY a script runs", nobody, false, false},
		{info, "-LOADING the data", false, false},
		{"-NOAUTH log in", "-NOAUTH log in", false, false},
		{"-ERR max number of clients reached", nobody, false, false},
	} {
		if needed, known := needsReplica(parse(c.info), parse(c.listeners)); needed != c.needed || known != c.known {
			t.Errorf("needsReplica(%q, %q) = %t, %t, want %t, %t",
				c.info, c.listeners, needed, known, c.needed, c.known)
		}
	}
}

// fakeLink is a replica with 100 keys, of which 70 have expired.
type fakeLink struct {
	*recorder
	id      repl.LinkID
	replies map[string]resp.Reply // keyed by command name; nil if the primary does not answer
	saves   int
}

func newFakeLink(replies map[string]resp.Reply) *fakeLink {
	return &fakeLink{recorder: start(&repl.Position{ID: oldID, Offset: 1000}, &primaryAddr), replies: replies}
}

func (l *fakeLink) ConcurrentStep(event func(n *repl.Node)) {
	l.stepper.ConcurrentStep(l.moment, event)
}
func (l *fakeLink) CountKeys() int64    { return 100 }
func (l *fakeLink) CountExpired() int64 { return 70 }
func (l *fakeLink) SaveLastCopy() bool  { l.saves++; return true }

func (l *fakeLink) Ask(_ repl.Addr, commands ...[]string) (replies []resp.Reply) {
	if l.replies == nil {
		return nil
	}
	for _, command := range commands {
		replies = append(replies, l.replies[command[0]])
	}
	return replies
}

// sync makes an attempt with a primary that has a new history and so many keys.
func (l *fakeLink) sync(newKeys int64) (plan LoadPlan, accepted bool) {
	l.id++
	BeforeDial(l, primaryAddr)
	l.step(func(n *repl.Node) {
		n.Replica.Connected(l.id)
		for _, line := range []string{"+PONG", "+OK", "+OK", "+OK", "+FULLRESYNC " + newID + " 0", "$10"} {
			n.Replica.Line(l.id, line)
		}
	})
	plan = BeforeLoad(l, l.id)
	l.step(func(n *repl.Node) { accepted = n.Replica.Discard(l.id, plan.LiveKeys(100), newKeys) })
	return plan, accepted
}

func info(text string) map[string]resp.Reply { return map[string]resp.Reply{"INFO": {Text: text}} }

func TestBeforeLoad(t *testing.T) {
	replicaWithoutInfo := map[string]resp.Reply{
		"INFO":  {Err: resp.ReplyError("NOPERM")},
		"HELLO": {Elems: []resp.Reply{{Text: "role"}, {Text: "replica"}}},
	}
	hasOurHistory := info("role:master\nmaster_replid2:" + oldID + "\nsecond_repl_offset:1001")
	for name, c := range map[string]struct {
		replies             map[string]resp.Reply
		newKeys             int64
		countKeys, accepted bool
	}{
		"no answer":                     {nil, 0, true, false},
		"an empty primary":              {info("role:master"), 0, true, false},
		"it has half of the live keys":  {info("role:master\ndb0:keys=15"), 15, true, true},
		"it has fewer":                  {info("role:master\ndb0:keys=14"), 14, true, false},
		"it has deleted the keys":       {hasOurHistory, 0, false, true},
		"the middle of a chain":         {info("role:slave"), 0, false, true},
		"the same, and INFO is refused": {replicaWithoutInfo, 0, false, true},
	} {
		plan, accepted := newFakeLink(c.replies).sync(c.newKeys)
		if plan.CountKeys != c.countKeys || accepted != c.accepted {
			t.Errorf("%s: plan %+v, accepted %t, want CountKeys %t, accepted %t",
				name, plan, accepted, c.countKeys, c.accepted)
		}
	}
}

func TestReplicaSavesAndFollowsOnlyIfSentinelsListen(t *testing.T) {
	for subscribers, wantSaves := range map[string]int{"0": 0, "3": 1} {
		l := newFakeLink(info("role:master"))
		l.replies["PUBSUB"] = resp.Reply{Elems: []resp.Reply{{}, {Text: subscribers}}}
		l.sync(0)
		l.sync(0)
		l.moment.Now += time.Minute
		l.tick()
		if _, accepted := l.sync(0); accepted != (wantSaves > 0) || l.saves != wantSaves {
			t.Errorf("%s subscribers: accepted %t, %d saves, want %t, %d",
				subscribers, accepted, l.saves, wantSaves > 0, wantSaves)
		}
	}
}
