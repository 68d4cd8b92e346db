package pipe

import (
	"net"
	"testing"

	"sigrun/internal/base/clock"
	"sigrun/internal/quorum"
	"sigrun/internal/testkit"
)

func TestServingMemberDivertsNothing(t *testing.T) {
	m := newGroup(t, long).start(1)
	if m.Divert() == nil || m.lead().Divert() != nil {
		t.Error("Divert must return nil if, and only if, the member serves")
	}
}

func TestClientWaitsForLeader(t *testing.T) {
	bothListeners(t, func(t *testing.T, dial func(*member) *conn) {
		g := newGroup(t, long)
		a, b := g.start(1), g.start(2)
		direct, piped := dial(a), dial(b)
		a.awaitCount(1, 0)
		b.awaitCount(1, 0)
		b.follow(a.lead().self)
		for _, c := range []*conn{direct, piped} {
			c.send("hello\n")
			c.expect("1 hello\n")
		}
		a.awaitCount(0, 0)
		b.awaitCount(0, 1)
	})
}

func TestFailedAttemptsLoseNoRequest(t *testing.T) {
	bothListeners(t, func(t *testing.T, dial func(*member) *conn) {
		for _, winner := range []string{"1", "2"} {
			g := newGroup(t, long)
			a, b := g.start(1), g.start(2).lead()
			a.follow(g.listen(3, closeSocket))
			c := dial(a)
			c.send("early\n")
			testkit.Eventually(t, "it tries again", func() bool { return a.dialed.Load() > 1 })
			if winner == "1" {
				a.lead()
			} else {
				a.follow(b.self)
			}
			c.expect(winner + " early\n")
		}
	})
}

func TestNewLeaderEndsHangingAttempt(t *testing.T) {
	g := newGroup(t, long)
	silent := make(chan net.Conn, 1)
	a := g.start(1).follow(g.listen(3, func(nc net.Conn) { silent <- nc }))
	c := a.dialPlain()
	defer closeSocket(<-silent)
	a.follow(g.start(2).lead().self)
	c.send("hello\n")
	c.expect("2 hello\n")
}

func TestWaitingClientThatHangsUpIsDropped(t *testing.T) {
	m := newGroup(t, long).start(1)
	gone, halfClosed := m.dialPlain(), m.dialPlain()
	halfClosed.send("last\n")
	closeWrite(halfClosed.Conn)
	m.awaitCount(2, 0)
	gone.Close()
	m.awaitCount(1, 0)
	m.lead()
	halfClosed.expectRest("1 last\n")
}

func TestGivingUp(t *testing.T) {
	bothListeners(t, func(t *testing.T, dial func(*member) *conn) {
		began := clock.Real.Mono()
		m := newGroup(t, short).start(1)
		c := dial(m)
		c.send("hello\n")
		c.expect("1 hello\n")
		if waited := -timeUntil(began); waited < waitTimeouts*short || !m.GaveUp() {
			t.Errorf("answered after %v with GaveUp = %v, want at least %v and true",
				waited, m.GaveUp(), waitTimeouts*short)
		}
	})
}

func TestWhatRestartsTheWait(t *testing.T) {
	leader := quorum.Member{ID: 2}
	m := newGroup(t, long).start(1)
	for i, step := range []struct {
		route  Route
		gaveUp bool
	}{
		{Route{Group: "other"}, true},
		{Route{Elected: true}, false},
		{Route{Elected: true, Self: 1}, true},
		{Route{}, true},
		{Route{Elected: true, Leader: leader}, false},
		{Route{}, false},
		{Route{Serving: true}, false},
	} {
		if v := *m.view.Load(); v.giveUpAt != never {
			v.giveUpAt = clock.Real.Mono() // the wait is over
			m.view.Store(&v)
		}
		m.SetRoute(step.route)
		if m.GaveUp() != step.gaveUp {
			t.Errorf("step %d: GaveUp = %v, want %v", i, m.GaveUp(), step.gaveUp)
		}
		if serves := step.route.Serving || step.route.Leader == leader; serves != (m.view.Load().giveUpAt == never) {
			t.Errorf("step %d: giveUpAt == never is %v, want %v", i, !serves, serves)
		}
	}
}

func TestLeaderThatCannotBeUsed(t *testing.T) {
	leaders := map[string]func(g *group) quorum.Member{
		"hangs up": func(g *group) quorum.Member { return g.listen(2, closeSocket) },
		"is silent": func(g *group) quorum.Member {
			return g.listen(2, func(nc net.Conn) {
				discardInput(nc, lingerTime, func() bool { return false })
				nc.Close()
			})
		},
		"does not serve": func(g *group) quorum.Member { return g.start(2).self },
		"has another identity": func(g *group) quorum.Member {
			return quorum.Member{ID: 3, Addr: g.start(2).lead().self.Addr}
		},
		"is of another group": func(g *group) quorum.Member {
			m := g.start(2)
			m.SetRoute(Route{Serving: true, Self: 2, Group: "other"})
			return m.self
		},
	}
	for name, leader := range leaders {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			bothListeners(t, func(t *testing.T, dial func(*member) *conn) {
				g := newGroup(t, short)
				m := g.start(1).follow(leader(g))
				c := dial(m)
				c.send("hello\n")
				c.expectRest("")
				m.awaitCount(0, 0)
			})
		})
	}
}

func TestFailureToRelayShowsAndEndsWithoutAClient(t *testing.T) {
	g := newGroup(t, short)
	a, b := g.start(1), g.start(2)
	a.follow(b.self) // b does not serve yet
	c := a.dialPlain()
	testkit.Eventually(t, "the failure", func() bool { return a.Failure() != nil })
	c.Close()
	a.awaitCount(0, 0)
	b.lead()
	testkit.Eventually(t, "its end", func() bool { return a.Failure() == nil })
}

func TestFailureToRelayEndsWithItsLeader(t *testing.T) {
	g := newGroup(t, short)
	m := g.start(1).follow(g.listen(2, closeSocket))
	m.dialPlain()
	testkit.Eventually(t, "the failure", func() bool { return m.Failure() != nil })
	if err := m.lead().Failure(); err != nil {
		t.Error(err)
	}
}

func TestMaxClients(t *testing.T) {
	bothListeners(t, func(t *testing.T, dial func(*member) *conn) {
		g := newGroup(t, long)
		m := g.start(1)
		m.maxClients.Store(1)
		first := dial(m)
		m.awaitCount(1, 0)
		dial(m).expectRest(replyTooMany)
		m.follow(g.start(2).lead().self)
		m.awaitCount(0, 1)
		dial(m).expectRest(replyTooMany)
		first.Close()
		m.awaitCount(0, 0)
		c := dial(m)
		c.send("hello\n")
		c.expect("2 hello\n")
	})
}

func TestSilentHandshakesEnd(t *testing.T) {
	g := newGroup(t, short)
	a, b := g.start(1), g.start(2)
	a.handshakeTime, b.handshakeTime = long, short
	a.lead()
	b.follow(a.self)
	dialTCP(t, b.secure).expectRest("")
	if b.dialed.Load() != 0 {
		t.Error("the follower dialled the leader before the client's TLS handshake")
	}
	dialTCP(t, a.self.Addr.Link()).expectRest("")
	if limit := a.unauthenticated.Timeout; limit > 20*short {
		t.Errorf("a stranger may stay for %v, want at most %v", limit, 20*short)
	}
}

func TestClose(t *testing.T) {
	g := newGroup(t, long)
	relaying, piped, _ := g.scripted((*member).dialPlain)
	leaderless := g.start(3)
	waiting := leaderless.dialPlain()
	leaderless.awaitCount(1, 0)
	for m, c := range map[*member]*conn{relaying: piped, leaderless: waiting} {
		m.Close()
		if w, r := m.Count(); w+r != 0 {
			t.Errorf("Count after Close = %d waiting, %d relayed, want 0, 0", w, r)
		}
		c.expectRest("")
		m.lead().dialPlain().expectRest("")
	}
}
