package repl

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"sigrun/internal/base/rng"
)

var (
	primaryAddr = Addr{"primary", 6379}
	replicaAddr = Addr{"replica", 6380}
	valkey9     = Options{Addr: replicaAddr, Version: 9, MinorVersion: 1, EOF: true, PSync2: true}
	idA, idB    = strings.Repeat("a", IDLength), strings.Repeat("b", IDLength)
)

// rig drives one node by hand. test/sim tests how nodes work together.
type rig struct {
	*Node
	t   *testing.T
	log string
}

// newRig starts a node, with the arguments of Start.
func newRig(t *testing.T, restored *Position, primary *Addr) *rig {
	ids := 0
	n := New(func() string { ids++; return fmt.Sprintf("%040d", ids) }, rng.New(1))
	n.Configure(Settings{
		Timeout: time.Minute,
		Primary: PrimarySettings{BacklogSize: 100, PingPeriod: time.Hour, Diskless: true, FileVersion: rdbValkey9},
		Replica: ReplicaSettings{AnnouncePort: replicaAddr.Port, Version: "9.1.0", KeepData: true},
	})
	n.At(Moment{Durable: -1})
	n.Start(restored, primary)
	r := &rig{Node: n, t: t}
	r.take()
	return r
}

// newPrimary returns a primary whose history has branched from idA at offset 1000.
func newPrimary(t *testing.T) *rig { return newRig(t, &Position{ID: idA, Offset: 1000}, nil) }

// newReplica returns a replica at offset 1000 of idA, which has dialed link 1.
func newReplica(t *testing.T) *rig { return newRig(t, &Position{ID: idA, Offset: 1000}, &primaryAddr) }

// take returns the actions since the last call. It keeps the log apart.
func (r *rig) take() (actions []Action) {
	for _, a := range r.Actions() {
		if line, ok := a.(Log); ok {
			r.log += line.Text + "\n"
		} else {
			actions = append(actions, a)
		}
	}
	return actions
}

// expect checks the actions since the last call.
func (r *rig) expect(want ...Action) {
	r.t.Helper()
	equal(r.t, "actions", fmt.Sprintf("%#v", r.take()), fmt.Sprintf("%#v", want))
}

func (r *rig) expectLog(text string) {
	r.t.Helper()
	r.take()
	if !strings.Contains(r.log, text) {
		r.t.Fatalf("the log lacks %q:\n%s", text, r.log)
	}
}

func equal[T comparable](t *testing.T, what string, got, want T) {
	t.Helper()
	if got != want {
		t.Fatalf("%s:\n got %+v\nwant %+v", what, got, want)
	}
}

func (r *rig) tickAfter(d time.Duration) {
	r.core.at.Now += d
	r.Tick()
}

func (r *rig) write(bytes int64) { r.core.at.End += bytes }

func (r *rig) sync(req Request) {
	r.t.Helper()
	_, err := r.Sync(req)
	equal(r.t, "Sync", err, nil)
}

// attach adds an online peer that has acknowledged everything.
func (r *rig) attach(id PeerID) {
	r.sync(Request{Peer: id, Options: valkey9, ID: r.core.history.ID, Next: r.core.at.End + 1})
	r.Primary.Ack(id, r.core.at.End, -1)
	r.take()
}

// fullSync adds a peer and takes its snapshot.
func (r *rig) fullSync(id PeerID, o Options) Format {
	r.sync(Request{Peer: id, Options: o, ID: "?", Next: -1})
	format := r.Primary.find(id).format
	r.take()
	r.Primary.SnapshotTaken(format, 0)
	return format
}

func (r *rig) hear(link LinkID, lines ...string) {
	for _, line := range lines {
		r.Replica.Line(link, line)
	}
}

// shakeHands takes the newest link as far as PSYNC, and then gives it the lines.
func (r *rig) shakeHands(lines ...string) LinkID {
	link := r.Replica.lastLink
	r.Replica.Connected(link)
	r.hear(link, "+PONG", "+OK", "+OK", "+OK")
	r.take()
	r.hear(link, lines...)
	return link
}

func send(link LinkID, command string) Send {
	return Send{Link: link, Text: encode(strings.Fields(command)...)}
}

func TestLonelyPrimaryIsIdle(t *testing.T) {
	r := newRig(t, nil, nil)
	equal(t, "idle", r.Idle(), true)
	r.RequestAcks(0)
	r.tickAfter(24 * time.Hour)
	r.expect()
}

func TestPromotionBranchesHistory(t *testing.T) {
	r := newReplica(t)
	r.shakeHands("+CONTINUE")
	r.attach(7)
	r.write(50)
	changed, _ := r.Promote()
	h := r.View().History
	r.expect(Hangup{Link: 1}, Drop{Peer: 7}, SetHistory{ID: h.ID})
	if !changed || h.ID == idA || h.PreviousID != idA || h.BranchedAt != 1050 {
		t.Fatalf("changed %v, history %+v, want true and a branch from idA at 1050", changed, h)
	}
	changed, _ = r.Promote()
	equal(t, "changed again", changed, false)
}

func TestFollowingTheSamePrimaryChangesNothing(t *testing.T) {
	r := newReplica(t)
	changed, _ := r.Follow(Addr{"PRIMARY", 6379})
	equal(t, "changed", changed, false)
	r.expect()
}

func TestOrderOfSyncErrors(t *testing.T) {
	r, filtered := newReplica(t), Request{Legacy: true, Options: Options{NoKeys: true}}
	_, err := r.Sync(filtered)
	equal[error](t, "link down", err, Error("NOMASTERLINK Can't SYNC while not connected with my master"))
	r.shakeHands("+CONTINUE")
	_, err = r.Sync(filtered)
	equal[error](t, "link up", err, Error("ERR Filtered replica requires EOF capability"))
}

func TestWaitersShareOneGetAck(t *testing.T) {
	r := newPrimary(t)
	r.attach(1)
	r.write(20)
	r.RequestAcks(1010)
	r.RequestAcks(1020)
	r.expect(Append{RESP: getAckCommand})
	r.write(1)
	r.RequestAcks(r.core.at.End)
	r.expect(Append{RESP: getAckCommand})
}

func TestNobodyContinuesAfterLocalWrites(t *testing.T) {
	for local, want := range map[bool]int64{false: 0, true: 1} {
		r := newReplica(t)
		r.core.at.LocalWrites = local
		_, _ = r.Promote()
		r.sync(Request{Peer: 1, Options: valkey9, ID: idA, Next: 1001})
		equal(t, "full syncs", r.Primary.stats.Full, want)
	}
}

func TestEmptyStreamGetsPing(t *testing.T) {
	r := newRig(t, &Position{ID: idA}, nil)
	r.attach(1)
	r.Tick()
	r.Tick()
	r.expect(Append{RESP: pingCommand})
}

func TestEchoedPasswordIsNotLogged(t *testing.T) {
	r := newReplica(t)
	r.core.settings.Replica.Password = "secret"
	r.Replica.Connected(1)
	r.hear(1, "+PONG", "-ERR unknown command 'AUTH', with args beginning with: 'secret' ")
	r.expectLog("unknown command 'AUTH'\n")
}
