package cluster

import (
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"sigrun/internal/base/rng"
	"sigrun/internal/cluster/nodesconf"
	"sigrun/internal/cluster/topology"
	"sigrun/internal/cluster/wire"
	"sigrun/internal/testkit"
)

var withIDs = strings.NewReplacer("<a>", idOf(0), "<b>", idOf(1), "<c>", idOf(2), "<d>", idOf(3)).Replace

// twoShards has the primaries a and b. c is the replica of a, and d that of b.
const twoShards = `
<a> 10.0.0.1:7000@17000 master - 0 0 1 connected 0-8191
<b> 10.0.0.2:7000@17000 master - 0 0 2 connected 8192-16383
<c> 10.0.0.3:7000@17000 slave <a> 0 0 1 connected
<d> 10.0.0.4:7000@17000 slave <b> 0 0 2 connected
vars currentEpoch 2 lastVoteEpoch 0`

// rig is the Transport and the Server of one node. It records what they are told.
type rig struct {
	*Stepper
	now     time.Duration
	dialed  []*Link
	sent    []Send
	calls   []string // calls of the Server methods
	view    *topology.View
	saveErr error
}

// newRig starts the node of twoShards with this index. Its links are open, and its file is saved.
func newRig(t *testing.T, me int) *rig {
	f, err := nodesconf.Parse(withIDs(strings.Replace(twoShards, " master", " myself,master", 1)), false)
	testkit.NoError(t, err)
	f.Nodes[0].Flags &^= wire.Myself
	f.Nodes[me].Flags |= wire.Myself
	settings := Settings{Address: f.Nodes[me].Address, NodeTimeout: time.Minute, ManualTimeout: time.Second}

	r := &rig{}
	random := rng.New(1)
	newID := func() string { return fmt.Sprintf("%040x", random.Uint64()) }
	r.Stepper = NewStepper(New(f, settings, newID, random), r)
	r.step(func(m *Machine) { m.Start(false) })
	r.now = startDelay
	r.step((*Machine).Tick)
	for _, l := range r.dialed {
		r.step(func(m *Machine) { m.Connected(l) })
	}
	r.save()
	r.NextUpdate(true).Apply(r)
	r.sent, r.calls = nil, nil
	return r
}

func (r *rig) step(event func(m *Machine)) Pending { return r.Step(r.now, 0, event) }

func (r *rig) save() {
	revision, _ := r.Unsaved()
	r.Saved(revision)
}

func (r *rig) Log(Log)               {}
func (r *rig) Dial(a Dial)           { r.dialed = append(r.dialed, a.Link) }
func (r *rig) Hangup(Hangup)         {}
func (r *rig) Encode(Send) []byte    { return nil }
func (r *rig) Transmit(out Outgoing) { r.sent = append(r.sent, out.Send) }
func (r *rig) View() *topology.View  { return r.view }

func (r *rig) SetView(v *topology.View) {
	r.view = v
	r.calls = append(r.calls, "view")
}

func (r *rig) SetRole(_, _ Role, _ *topology.View) { r.calls = append(r.calls, "role") }

func (r *rig) Save() error {
	r.calls = append(r.calls, "save")
	return r.saveErr
}

// loseShard tells the node a that its replica c has taken over.
func loseShard(m *Machine) {
	p := &wire.Packet{Type: wire.Ping, Header: wire.Header{
		Sender:       idOf(2),
		Endpoint:     wire.Endpoint{Port: 7000, BusPort: 17000},
		CurrentEpoch: 3,
		ConfigEpoch:  3,
		Slots:        m.Myself().Slots,
	}}
	m.Receive(m.Accept("10.0.0.3", "10.0.0.1"), p)
}

func TestPacketsWaitForTheirEpoch(t *testing.T) {
	r := newRig(t, 0)
	r.step(func(m *Machine) { m.Admin.BumpEpoch() })
	firstRevision, _ := r.Unsaved()
	pending := r.step(func(m *Machine) { m.c.bumpEpoch() })
	if len(r.sent) > 0 || !pending.Save {
		t.Fatalf("before any save: %d packets sent, pending %+v, want 0 and Save", len(r.sent), pending)
	}

	epochs := func() (text string) {
		for _, s := range r.sent {
			text += fmt.Sprint(s.Packet.ConfigEpoch)
		}
		return text
	}
	r.Saved(firstRevision)
	if got := epochs(); got != "333" {
		t.Errorf("epochs sent after the first save = %s, want 333", got)
	}
	r.save()
	if got := epochs(); got != "333444" {
		t.Errorf("epochs sent after the second save = %s, want 333444", got)
	}
}

func TestOrderOfAnUpdate(t *testing.T) {
	takeOver := func(m *Machine) { _ = m.Admin.Failover(Takeover) }
	for name, c := range map[string]struct {
		me      int
		event   func(m *Machine)
		saveErr error
		want    string
	}{
		"no change":                       {0, (*Machine).Tick, nil, "role"},
		"a demotion redirects first":      {0, loseShard, nil, "view role"},
		"a promotion is saved, then used": {2, takeOver, nil, "save role view"},
		"a promotion that is not on disk": {2, takeOver, errors.New("disk full"), "save"},
	} {
		r := newRig(t, c.me)
		r.saveErr = c.saveErr
		pending := r.step(c.event)
		r.NextUpdate(false).Apply(r)
		if got := strings.Join(r.calls, " "); got != c.want || pending.Update != (c.want != "role") {
			t.Errorf("%s: got %q after %+v, want %q", name, got, pending, c.want)
		}
	}
}

func TestNoLeaseWhileRoutingMissesADemotion(t *testing.T) {
	r := newRig(t, 0)
	term := r.Lease().Term
	r.step(loseShard)
	if got := r.Lease(); got != (Lease{Until: Expired, Term: term}) {
		t.Errorf("lease before the update = %+v, want Expired in term %d", got, term)
	}
	r.NextUpdate(false).Apply(r)
	if got := r.Lease(); got != (Lease{Until: Forever, Term: term + 1}) {
		t.Errorf("lease after the update = %+v, want Forever in term %d", got, term+1)
	}
}

func TestWhoGetsAPublishedMessage(t *testing.T) {
	for kind, want := range map[wire.Type]string{wire.Publish: "bcd", wire.PublishShard: "c"} {
		r := newRig(t, 0)
		r.step(func(m *Machine) { m.Publish(kind, []byte("channel"), []byte("message")) })
		got := ""
		for _, s := range r.sent {
			got += s.Link.node.id[:1]
			if s.Packet.Light || string(s.Packet.Message) != "message" {
				t.Errorf("a node that has not answered yet got %+v, want the message in a full packet", s.Packet)
			}
		}
		if got != want {
			t.Errorf("%v goes to %q, want %q", kind, got, want)
		}
	}
}
