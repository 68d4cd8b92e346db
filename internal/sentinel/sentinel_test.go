package sentinel

import (
	"errors"
	"slices"
	"strings"
	"testing"
	"time"

	"sigrun/internal/net/resp"
	"sigrun/internal/repl/wire"
	"sigrun/internal/sentinel/conf"
)

// errorReply returns an error with that text, or success if it is "".
func errorReply(text string) resp.Reply {
	if text == "" {
		return resp.Reply{}
	}
	return resp.Reply{Err: resp.ReplyError(text)}
}

func refusing(command, text string) map[string]resp.Reply {
	return map[string]resp.Reply{command: errorReply(text)}
}

func TestEventsOfAFailover(t *testing.T) {
	r := newRig(t)
	r.kill("::1")
	r.pass(time.Second)
	r.expectPrimary("")
	r.pass(200 * time.Millisecond)
	want := strings.Fields(`+sdown +odown +new-epoch +try-failover +vote-for-leader +elected-leader
		+failover-state-select-slave +selected-slave +failover-state-send-slaveof-noone +failover-state-wait-promotion
		-role-change +promoted-slave +failover-state-reconf-slaves +slave-reconf-sent +slave-reconf-inprog
		+slave-reconf-done -odown +failover-end +switch-master +slave +slave +sdown`)
	if !slices.Equal(r.events, want) {
		t.Errorf("events = %q, want %q", r.events, want)
	}
	r.expectHeard(r.b, "MULTI;SLAVEOF NO ONE;CONFIG REWRITE;CLIENT KILL TYPE normal;CLIENT KILL TYPE pubsub;EXEC", 1)
}

func TestChoice(t *testing.T) {
	for _, c := range []struct{ b, c, want string }{
		{"", "", "::2"},
		{"", "slave_repl_offset:1", "::3"},
		{"slave_repl_offset:1", "slave_priority:99\nreplica_announced:0", "::3"},
		{"slave_priority:0", "", "::3"},
		{"master_link_down_since_seconds:10", "", "::2"},
		{"master_link_down_since_seconds:11", "", "::3"},
		{"slave_priority:0", "slave_priority:0", ""},
	} {
		r := newRig(t)
		r.b.info, r.c.info = c.b, c.c
		r.kill("::1")
		r.pass(2 * time.Second)
		r.expectPrimary(c.want)
	}
}

func TestRepliesToPing(t *testing.T) {
	successors := map[string]string{"LOADING": "", "MASTERDOWN": "", "BUSY": "::2", "NOAUTH": "::2", "MISCONF": "::2"}
	for reply, want := range successors {
		r := newRig(t)
		r.a.replies = refusing("PING", reply+" and so on")
		r.pass(5 * time.Second)
		r.expectPrimary(want)
		r.expectHeard(r.a, "SCRIPT KILL", strings.Count(reply, "BUSY"))
	}
}

func TestTilt(t *testing.T) {
	for _, jump := range []time.Duration{3 * time.Second, -time.Second} {
		r := newRig(t)
		r.at.Wall = r.at.Wall.Add(jump)
		r.kill("::1")
		r.pass(29 * time.Second)
		r.expectPrimary("")
		r.pass(2 * time.Second)
		r.expect("+tilt -tilt +sdown +switch-master")
	}
}

func TestReplicasThatDoNotObey(t *testing.T) {
	r := newRig(t)
	r.b.replies, r.c.replies = refusing("SLAVEOF", "ERR"), refusing("SLAVEOF", "ERR")
	r.kill("::1")
	r.pass(62 * time.Second)
	r.expect("-failover-abort-slave-timeout")
	r.b.replies = nil
	r.pass(58 * time.Second)
	r.expectPrimary("")
	r.pass(5 * time.Second)
	if g := r.file.Groups[0]; g.Primary != at("::2") || !slices.Contains(g.Replicas, at("::1")) {
		t.Errorf("saved group after the promotion = %+v, want primary ::2 and replica ::1", g)
	}
	r.pass(75 * time.Second)
	r.expect("+promoted-slave -slave-reconf-sent-timeout +switch-master +fix-slave-config")
}

func TestParallelSyncs(t *testing.T) {
	r := newRig(t)
	d := &fakeServer{id: "d", follows: "::1 1"}
	r.hosts["::4"], r.a.info, r.c.info = d, "slave0:::4,1,online", "master_link_status:down"
	r.pass(10 * time.Second)
	r.kill("::1")
	r.pass(time.Minute)
	r.expectHeard(d, "SLAVEOF", 0)
	r.pass(2 * time.Second)
	r.expect("+slave-reconf-inprog +failover-end-for-timeout +slave-reconf-sent-be +switch-master")
}

func TestHandoverWaitsForALostLink(t *testing.T) {
	for away, handovers := range map[time.Duration]int{100 * time.Millisecond: 1, 5 * time.Second: 0} {
		r := newRig(t)
		g := r.Group("m")
		g.policy.DownAfter = 30_000
		r.refused = "::1"
		g.primary.disconnect()
		r.startStalled(Planned)
		r.pass(away)
		r.refused = ""
		r.pass(time.Second)
		r.expectHeard(r.a, "FAILOVER TO", handovers)
		r.expectHeard(r.b, "SLAVEOF NO ONE", 1-handovers)
	}
}

func TestHandoversThatFail(t *testing.T) {
	aborted := errorReply("EXECABORT")
	for name, c := range map[string]struct {
		refusal string // the error reply when FAILOVER is queued
		exec    resp.Reply
		paused  int    // 1 if the primary has run CLIENT PAUSE
		planned string // the primary after a Planned failover
	}{
		"forbidden": {"NOPERM", aborted, 0, "::2"},
		"unknown":   {"ERR unknown command", aborted, 0, "::2"},
		"busy":      {"BUSY", aborted, 0, "::2"},
		"refused":   {"", resp.Reply{Elems: []resp.Reply{{}, errorReply("ERR")}}, 1, ""},
		"in vain":   {"", resp.Reply{Elems: []resp.Reply{{}, {}}}, 1, ""},
	} {
		for mode, want := range map[Mode]string{Planned: c.planned, Coordinated: ""} {
			t.Run(name, func(t *testing.T) {
				r := newRig(t)
				r.a.replies = map[string]resp.Reply{"FAILOVER": errorReply(c.refusal), "EXEC": c.exec}
				r.failover(mode)
				r.expectPrimary(want)
				r.pass(maxPause)
				r.expectHeard(r.a, "MULTI;CLIENT PAUSE 1500 WRITE;FAILOVER TO ::2 1 TIMEOUT 1500;EXEC", 1)
				r.expectHeard(r.a, "CLIENT UNPAUSE", c.paused)
				r.kill("::1")
				r.pass(1500 * time.Millisecond)
				r.expectPrimary("::2")
			})
		}
	}
}

func TestReplicaThatNeverCatchesUpChangesNothing(t *testing.T) {
	for _, c := range []struct{ downAfter, failoverTimeout, pause conf.Millis }{
		{30_000, 180_000, 10_000},
		{5000, 30_000, 2500},
		{30_000, 3000, 3000},
		{200, 500, 1500},
	} {
		for _, mode := range []Mode{Planned, Coordinated} {
			r := newRig(t)
			policy := &r.Group("m").policy
			policy.DownAfter, policy.FailoverTimeout = c.downAfter, c.failoverTimeout
			r.startStalled(mode)
			r.pass(c.pause.Duration())
			r.expectHeard(r.a, "CLIENT PAUSE "+itoa(c.pause)+" WRITE", 1)
			r.expectHeard(r.a, "UNPAUSE", 0)
			r.pass(time.Second)
			r.expectHeard(r.a, "FAILOVER ABORT;CLIENT UNPAUSE", 1)
			r.expect("-failover-abort-slave-timeout")
			r.expectHeard(r.b, "SLAVEOF", 0)
		}
	}
}

func TestPlannedFailoverDoesNotOverrideAnotherHandover(t *testing.T) {
	r := newRig(t)
	r.a.info += "master_failover_state:waiting-for-sync"
	r.failover(Planned)
	r.pass(10 * time.Second)
	r.expect("-failover-abort-master-timeout")
	r.expectPrimary("")
}

func TestHandoverThatIsStuckWithoutItsLeaderIsAborted(t *testing.T) {
	r := newRig(t)
	r.a.follows = "::2 1"
	r.a.info += "master_failover_state:failover-in-progress"
	r.pass(time.Minute)
	r.expectHeard(r.a, "MULTI;FAILOVER ABORT;EXEC", 1)
	r.expectPrimary("")
}

func TestForceEndsAHandover(t *testing.T) {
	r := newRig(t)
	r.startStalled(Coordinated)
	r.pass(time.Second)
	r.failover(Forced)
	r.expectPrimary("::2")
	r.expectHeard(r.a, "FAILOVER ABORT;SLAVEOF ::2 1;CONFIG REWRITE;CLIENT KILL", 1)
	r.expectHeard(r.a, "CLIENT KILL TYPE pubsub;CLIENT UNPAUSE", 1)
}

func TestPauseEndsIfTheChosenReplicaIsGone(t *testing.T) {
	r := newRig(t)
	r.startStalled(Planned)
	r.pass(time.Second)
	r.kill("::2")
	r.pass(2500 * time.Millisecond)
	r.expectHeard(r.a, "FAILOVER ABORT;CLIENT UNPAUSE", 1)
	r.kill("::1")
	r.pass(1500 * time.Millisecond)
	r.expectPrimary("::3")
}

func TestReplicasThatThePrimaryDoesNotList(t *testing.T) {
	r := newRig(t)
	r.a.info, r.b.info = "db0:keys=5", "db0:keys=5"
	r.failover(Planned)
	r.pass(10 * time.Second)
	r.expect("-failover-abort-no-good-slave")
	r.failover(Forced)
	r.expectPrimary("::2")
}

func TestHandoverWithoutItsLeaderIsAnnounced(t *testing.T) {
	r := newRig(t)
	r.a.follows, r.c.follows = "::3 1", ""
	r.pass(12 * time.Second) // the next INFO shows the change after 9 s
	r.expectPrimary("::3")
}

func TestOnlyAnOperatorOverridesTheMajority(t *testing.T) {
	r := newRig(t)
	r.Hello("::7,1,absent,0,m,::1,1,0")
	r.pass(2 * time.Second)
	r.failover(Coordinated)
	r.expect("-failover-abort-not-elected")
	r.kill("::1")
	r.pass(time.Minute)
	r.expectPrimary("")
	r.failover(Planned)
	r.expectPrimary("::2")
}

func TestStrayPrimaryGetsEightSeconds(t *testing.T) {
	r := newRig(t)
	r.b.follows = ""
	r.pass(17 * time.Second) // the next INFO shows the change after 9 s
	r.expectHeard(r.b, "SLAVEOF", 0)
	r.pass(time.Second)
	r.expectHeard(r.b, "SLAVEOF ::1 1", 1)
}

func TestPrimaryThatBecameAReplica(t *testing.T) {
	r := newRig(t)
	r.a.follows, r.c.follows = "::3 1", ""
	r.pass(32 * time.Second)
	r.expectPrimary("::3")

	r = newRig(t)
	r.a.follows, r.c.follows = "::3 1", ""
	r.pass(10 * time.Second)
	r.Hello("::7,1,other,0,m,::3,1,0")
	r.expectPrimary("::3")

	r = newRig(t)
	r.a.follows, r.b.info, r.c.info = "::3 1", "slave_priority:0", "slave_priority:0"
	r.pass(32 * time.Second)
	r.expect("-failover-abort-no-good-slave +role-change -sdown")
}

func TestLongLoadAfterReboot(t *testing.T) {
	for limit, want := range map[conf.Millis]string{0: "", 3000: "::2"} {
		r := newRig(t)
		r.Group("m").policy.RebootDownAfter = limit
		r.a.id, r.a.info = "again", "loading:1"
		r.pass(15 * time.Second)
		r.expectPrimary(want)
	}
}

func TestAddressesThatChange(t *testing.T) {
	r := newRig(t)
	r.kill("::1")
	r.kill("::2")
	r.names["first"], r.hosts["::5"], r.hosts["::6"], r.a.info = "::5", r.a, r.b, "slave0:::6,1,online"
	r.pass(15 * time.Second)
	if g := r.file.Groups[0]; g.Primary != at("::5") || !slices.Equal(g.Replicas, []wire.Addr{at("::3"), at("::6")}) {
		t.Errorf("saved group = %+v, want primary ::5 and replicas ::3, ::6", g)
	}
	clear(r.names) // the last good answer stays
	r.Group("m").Reset()
	r.pass(5 * time.Second)
	r.expectPrimary("::5")
}

func TestGroupsShareTheLinkToAPeer(t *testing.T) {
	r, peer := newRig(t), &fakeServer{}
	r.hosts["::8"] = peer
	second := conf.Group{Name: "n", Primary: at("::4"), Policy: conf.NewPolicy(conf.DefaultPeriods(), 2)}
	if err := r.Monitor(second); err != nil {
		t.Fatal(err)
	}
	r.Hello("::7,1,other,0,m,::1,1,0")
	r.Hello("::7,1,other,0,n,::4,1,0")
	r.Hello("::8,1,other,0,n,::4,1,0")
	r.pass(time.Second)
	r.Group("n").Remove()
	r.pass(5 * time.Second)
	r.expect("+sentinel +sentinel +sentinel-address-switch +sentinel-address-update -monitor")
	r.expectHeard(peer, "CLIENT SETNAME sentinel-myself-0-cmd", 1)
	r.expectHeard(peer, ",n,", 1)
}

func TestHandoverCompletesWhileTheLeaderStalls(t *testing.T) {
	r := newRig(t)
	r.Periods().TiltTrigger = 60_000
	r.startStalled(Coordinated)
	r.pass(time.Second)
	r.a.follows, r.a.info, r.b.follows = "::2 1", "", ""
	r.at.Now += maxPause
	r.pass(time.Second)
	r.expectPrimary("::2")
}

func TestUnsavedVoteIsTheLastResort(t *testing.T) {
	r := newRig(t)
	r.diskErr = errors.New("no space left")
	r.kill("::1")
	r.pass(1900 * time.Millisecond)
	r.expectPrimary("")
	r.pass(1500 * time.Millisecond)
	r.expectPrimary("::2")
}

func TestEmptyPrimaryServesIfNobodyReplacesIt(t *testing.T) {
	r := newRig(t)
	r.Group("m").policy.Quorum = 2
	r.a.id, r.a.info, r.b.info = "again", "master_replid:new", "master_replid:old\ndb0:keys=5"
	r.pass(25 * time.Second)
	r.expect("+reboot +sdown -sdown")
}

func TestFailedAttemptDoesNotDelayTheNextOutage(t *testing.T) {
	r := newRig(t)
	r.b.info, r.c.info = "slave_priority:0", "slave_priority:0"
	r.kill("::1")
	r.pass(2 * time.Second)
	r.hosts["::1"], r.b.info = r.a, ""
	r.pass(time.Second)
	r.kill("::1")
	r.pass(2 * time.Second)
	r.expect("-failover-abort-no-good-slave -sdown +switch-master")
}
