package sentinel

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"sigrun/internal/base/rng"
	"sigrun/internal/net/resp"
	"sigrun/internal/repl/wire"
	"sigrun/internal/sentinel/conf"
)

// fakeServer is a server or a peer that answers at once.
type fakeServer struct {
	id      string
	follows string                // host and port; "" on a primary
	info    string                // lines that override the usual ones
	replies map[string]resp.Reply // canned replies by command name, sent instead of executing it
	heard   []string

	onFailover string // lines appended to info on FAILOVER TO
}

// rig is one Sentinel with a quorum of 1, over the primary a and the replicas b and c.
type rig struct {
	*Node
	t       *testing.T
	at      Moment
	a, b, c *fakeServer
	hosts   map[string]*fakeServer // keyed by IP address
	refused string                 // an IP address that takes no connections
	names   map[string]string
	links   map[LinkID]string
	dialed  []string
	events  []string
	file    conf.File
	diskErr error // the error that every save returns
}

func at(host string) wire.Addr { return wire.Addr{Host: host, Port: 1} }

func newRig(t *testing.T) *rig {
	r := &rig{
		t:     t,
		a:     &fakeServer{id: "a", info: "slave0:::2,1,online\nslave1:::3,1,online\n"},
		b:     &fakeServer{id: "b", follows: "::1 1"},
		c:     &fakeServer{id: "c", follows: "::1 1"},
		links: map[LinkID]string{},
		names: map[string]string{"first": "::1"},
	}
	r.hosts = map[string]*fakeServer{"::1": r.a, "::2": r.b, "::3": r.c}
	policy := conf.Policy{Quorum: 1, ParallelSyncs: 1, DownAfter: 1000, FailoverTimeout: 60_000}
	group := conf.Group{Name: "m", Primary: at("first"), Policy: policy}
	f := conf.File{Settings: conf.DefaultSettings(), ID: "myself-0", Groups: []conf.Group{group}}
	f.ResolveHostnames = true
	r.Node = New(f, Options{Random: rng.New(1)}, r.at)
	r.pass(time.Second)
	r.events = nil
	return r
}

func (r *rig) pass(d time.Duration) {
	const step = 50 * time.Millisecond
	for range d / step {
		r.at = Moment{r.at.Now + step, r.at.Wall.Add(step)}
		r.At(r.at)
		r.Tick()
		for queue := slices.Clone(r.Actions()); len(queue) > 0; queue = append(queue[1:], r.Actions()...) {
			r.perform(queue[0])
		}
	}
}

func (r *rig) perform(a Action) {
	switch a := a.(type) {
	case Dial:
		r.dialed = append(r.dialed, a.Addr.Host)
		r.links[a.Link] = a.Addr.Host
		if a.Addr.Host == r.refused {
			r.Lost(a.Link)
		} else {
			r.Connected(a.Link, "::9")
		}
	case Send:
		if p := r.hosts[r.links[a.Link]]; p != nil {
			r.Received(a.Link, p.answer(a.Command))
		} else {
			r.Lost(a.Link)
		}
	case Resolve:
		r.Resolved(a.Host, r.names[a.Host])
	case Save:
		r.file = a.File
		r.Saved(r.diskErr)
	case Event:
		r.events = append(r.events, a.Type)
	}
}

func (p *fakeServer) answer(c []string) resp.Reply {
	p.heard = append(p.heard, strings.Join(c, " "))
	if r, ok := p.replies[c[0]]; ok {
		return r
	}
	switch c[0] {
	case "SLAVEOF":
		p.follows = strings.TrimPrefix(c[1]+" "+c[2], "NO ONE")
	case "FAILOVER":
		if c[1] == "TO" {
			p.info += "\n" + p.onFailover
		} else if info := wire.ParseInfo(p.info); info.FailingOver() { // FAILOVER ABORT
			p.info += "\nmaster_failover_state:no-failover"
			p.follows = ""
		}
	case "INFO":
		role := "master"
		if host, port, ok := strings.Cut(p.follows, " "); ok {
			role = fmt.Sprintf("slave\nmaster_host:%s\nmaster_port:%s\nmaster_link_status:up", host, port)
		}
		return resp.Reply{Text: "master_failover_state:no-failover\nrun_id:" + p.id + "\nrole:" + role + "\n" + p.info}
	}
	return resp.Reply{Text: "PONG"}
}

func (r *rig) kill(host string) { delete(r.hosts, host) }

// expect checks that these events have come in this order, and forgets all.
func (r *rig) expect(events string) {
	r.t.Helper()
	rest := r.events
	for e := range strings.FieldsSeq(events) {
		i := slices.Index(rest, e)
		if i < 0 {
			r.t.Fatalf("event %s is missing or out of order in %q", e, r.events)
		}
		rest = rest[i+1:]
	}
	r.events = nil
}

// expectPrimary checks the host of the group's primary. "" means the original primary.
func (r *rig) expectPrimary(host string) {
	r.t.Helper()
	if got, _ := r.Group("m").Primary(); got != at(cmp.Or(host, "::1")) {
		r.t.Fatalf("the primary is %v, want %q; events %q", got, host, r.events)
	}
}

func (r *rig) expectHeard(p *fakeServer, commands string, times int) {
	r.t.Helper()
	if n := strings.Count(strings.Join(p.heard, ";"), commands); n != times {
		r.t.Fatalf("%s has heard %q %d times, want %d", p.id, commands, n, times)
	}
}

func (r *rig) failover(m Mode) {
	r.t.Helper()
	if err := r.Group("m").Failover(m); err != nil {
		r.t.Fatal(err)
	}
	r.pass(2 * time.Second)
}

// startStalled asks for a failover whose handover the primary accepts and never completes.
func (r *rig) startStalled(m Mode) {
	r.t.Helper()
	r.a.replies = map[string]resp.Reply{"EXEC": {Elems: []resp.Reply{{}, {}}}}
	r.a.onFailover = "master_failover_state:waiting-for-sync"
	if err := r.Group("m").Failover(m); err != nil {
		r.t.Fatal(err)
	}
}
