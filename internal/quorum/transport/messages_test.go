package transport

import (
	"bytes"
	"crypto/tls"
	"net"
	"slices"
	"testing"
	"time"

	"sigrun/internal/base/clock"
	"sigrun/internal/base/rng"
	"sigrun/internal/quorum"
	"sigrun/internal/testkit"
)

func randomBytes(size int) []byte {
	b := make([]byte, size)
	rng.Read(b)
	return b
}

func TestMessagesKeepOrderAndEnvelope(t *testing.T) {
	a, b := start(t, long), start(t, long)
	const count = 3000
	data := randomBytes(100 << 10)
	dataOf := func(i int) []byte { return data[:[]int{1, 100, 20 << 10, 0, 3, 9, len(data)}[i%7]] }
	envelopeOf := func(i int) quorum.Envelope { return quorum.Envelope{Group: "g"[:i/10%2], From: quorum.ID(i / 25)} }
	for i := range count {
		report := quorum.Message{Report: &quorum.Report{Term: uint64(i)}}
		for _, m := range []quorum.Message{entry(i, dataOf(i)), report} {
			m.Envelope = envelopeOf(i)
			a.Send(b.addr, m)
		}
		if i%3 == 0 {
			a.Flush()
		}
		if i%500 == 0 {
			a.Flush()
			b.await(t, 2*i)
		}
	}
	a.Flush()

	next := map[bool]int{}
	for _, m := range b.await(t, 2*count) {
		i := next[m.Bulk()]
		next[m.Bulk()]++
		if m.Envelope != envelopeOf(i) {
			t.Fatalf("message %d has the envelope %v, want %v", i, m.Envelope, envelopeOf(i))
		}
		if m.Bulk() && (m.Raft.GetIndex() != uint64(i) || !bytes.Equal(m.Raft.Entries[0].Data, dataOf(i))) {
			t.Fatalf("got entry %d, want entry %d with its original data", m.Raft.GetIndex(), i)
		}
		if !m.Bulk() && m.Report.Term != uint64(i) {
			t.Fatalf("report %d came in place of %d", m.Report.Term, i)
		}
	}
	if a.losses.Load() != 0 {
		t.Error("Unreachable was called")
	}
}

func TestOneFlushIsOneBatch(t *testing.T) {
	a, b := start(t, long), start(t, long)
	a.post(b.addr, heartbeat(0))
	b.await(t, 1)
	a.awaitReady(t, destination{b.addr, false})
	a.post(b.addr, heartbeat(1), heartbeat(2), heartbeat(3))
	b.await(t, 4)
	if b.largestBatch != 3 {
		t.Errorf("the largest batch had %d messages, want 3", b.largestBatch)
	}
}

// awaitReady waits until the goroutine of an outbox has nothing more to do.
func (m *member) awaitReady(t *testing.T, d destination) {
	m.Transport.mu.Lock()
	o := m.outboxes[d]
	m.Transport.mu.Unlock()
	testkit.Eventually(t, "the connection is ready", func() bool {
		o.mu.Lock()
		defer o.mu.Unlock()
		return o.ready != nil && len(o.wake) == 0
	})
}

func TestFullSocketBlocksNobodyAndLosesNothing(t *testing.T) {
	a, b := start(t, long), start(t, long)
	data := randomBytes(maxDirectWrite / 2)
	a.post(b.addr, entry(0, data))
	b.await(t, 1)
	a.awaitReady(t, destination{b.addr, true})
	b.stall.Lock()
	const count = maxQueue / maxDirectWrite * 7 / 4 // more than the socket holds, but less than the queue
	for i := 1; i < count; i++ {
		a.post(b.addr, entry(i, data))
	}
	b.stall.Unlock()
	for i, m := range b.await(t, count) {
		if m.Raft.GetIndex() != uint64(i) || !bytes.Equal(m.Raft.Entries[0].Data, data) {
			t.Fatalf("got entry %d, want entry %d with its original data", m.Raft.GetIndex(), i)
		}
	}
}

func TestHeartbeatsOvertakeEntries(t *testing.T) {
	a, b := start(t, long), start(t, long)
	p := newProxy(t, b.addr, 0)
	a.post(p.addr, entry(0, nil))
	b.await(t, 1)
	p.cut()
	a.post(p.addr, entry(1, nil), heartbeat(2))
	if got := b.await(t, 2)[1].Raft.GetIndex(); got != 2 {
		t.Errorf("message %d arrived, want 2", got)
	}
}

func TestLargeMessages(t *testing.T) {
	a, b := start(t, long), start(t, long)
	data := randomBytes(20 << 20)
	a.post(b.addr, entry(1, data))
	if !bytes.Equal(b.await(t, 1)[0].Raft.Entries[0].Data, data) {
		t.Error("the entry has changed")
	}
	a.post(b.addr, entry(2, make([]byte, maxMessageFrame)))
	a.awaitLoss(t)
	a.post(b.addr, entry(3, nil))
	if got := b.await(t, 2)[1].Raft.GetIndex(); got != 3 {
		t.Errorf("message %d arrived, want 3", got)
	}
}

func TestOverflowIsReported(t *testing.T) {
	a := start(t, long)
	_, silent := listen(t) // the handshake never ends
	data := make([]byte, 1<<20)
	for i := range maxQueue / len(data) {
		a.post(silent, entry(i, data))
	}
	clock.Sleep(redialPause)
	if a.losses.Load() != 0 {
		t.Fatal("the queue holds less than maxQueue")
	}
	a.post(silent, entry(64, data))
	a.awaitLoss(t)
}

func TestFailedDialsDropMessagesAndArePaced(t *testing.T) {
	a, b := start(t, long), start(t, long)
	b.setSecrets("other")
	p := newProxy(t, b.addr, 0)
	began := clock.Real.Mono()
	for a.losses.Load() < 3 {
		a.post(p.addr, heartbeat(0))
		clock.Sleep(time.Millisecond)
	}
	dials := int64(p.accepted.Load())
	if most := 1 + int64(clock.Real.Mono().Sub(began)/redialPause); dials > most {
		t.Errorf("%d dials, at most %d allowed", dials, most)
	}
	testkit.Eventually(t, "the outbox ends", a.hasNoOutbox)

	b.setSecrets("secret")
	a.post(p.addr, heartbeat(1))
	if got := b.await(t, 1)[0].Raft.GetIndex(); got != 1 {
		t.Errorf("message %d arrived, want 1", got)
	}
}

func (m *member) hasNoOutbox() bool {
	m.Transport.mu.Lock()
	defer m.Transport.mu.Unlock()
	return len(m.outboxes) == 0
}

func TestBrokenLinkIsNoticedWithoutSending(t *testing.T) {
	a, b := start(t, long), start(t, long)
	a.post(b.addr, heartbeat(0))
	b.await(t, 1)
	b.Close()
	a.awaitLoss(t)
}

func TestLinkToTheWrongMemberIsReplaced(t *testing.T) {
	for name, m := range map[string]quorum.Message{"control": heartbeat(0), "bulk": entry(0, nil)} {
		t.Run(name, func(t *testing.T) {
			a, right, wrong := start(t, long), newMember(t, long), newMember(t, long)
			right.id, wrong.id, m.To = 2, 3, 2
			p := newProxy(t, wrong.listen(t).addr, 0)
			a.post(p.addr, m)
			a.awaitLoss(t)
			p.target.Store(&right.listen(t).addr)
			a.post(p.addr, m)
			right.await(t, 1)
		})
	}
}

func TestBlackHoleIsReplaced(t *testing.T) {
	cuts := map[string]func(*proxy){
		"both ways": (*proxy).cut,
		"one way":   func(p *proxy) { p.lostForth.Store(p.accepted.Load()) },
	}
	for name, cut := range cuts {
		t.Run(name, func(t *testing.T) {
			inBubble(t, func(t *testing.T) {
				a, b := start(t, short), start(t, short)
				p := newProxy(t, b.addr, 0)
				sendUntilArrival := func(index int) {
					testkit.Eventually(t, "a message arrives", func() bool {
						a.post(p.addr, heartbeat(index))
						got := b.received()
						return len(got) > 0 && got[len(got)-1].Raft.GetIndex() == uint64(index)
					})
				}
				sendUntilArrival(1)
				cut(p)
				began := clock.Real.Mono()
				sendUntilArrival(2)
				took := clock.Real.Mono().Sub(began)
				a.awaitLoss(t)
				if took > 2*short {
					t.Errorf("replacing the connection took %v, want at most %v", took, 2*short)
				}
			})
		})
	}
}

// The handshake is smaller than this, so only the padding can show the fault.
const smallMTU = 4000

func TestLinkThatLosesLargePacketsFailsWhole(t *testing.T) {
	a, b := start(t, short), start(t, short)
	p := newProxy(t, b.addr, 0)
	beatUntil := func(what string, index int, done func() bool) {
		testkit.Eventually(t, what, func() bool {
			a.post(p.addr, heartbeat(index))
			return done()
		})
	}
	beatUntil("a heartbeat arrives", 0, func() bool { return len(b.received()) > 0 })
	p.mtu.Store(smallMTU)
	dials := p.accepted.Load()
	beatUntil("the link is given up", 0, func() bool { return p.accepted.Load() > dials })
	beatUntil("new connections fail too", 1, func() bool { return p.accepted.Load() > dials+2 })
	if slices.ContainsFunc(b.received(), func(m quorum.Message) bool { return m.Raft.GetIndex() == 1 }) {
		t.Error("a heartbeat got through a link that loses large packets")
	}
	if _, err := a.Probe(t.Context(), p.addr); err == nil {
		t.Error("a probe got through a link that loses large packets")
	}
}

func TestPartialAcknowledgementLeavesTimeoutRunning(t *testing.T) {
	near, far := net.Pipe()
	defer far.Close()
	s := startSender(tls.Client(&bufferedConn{Conn: near}, &tls.Config{ServerName: "silent"}), short)
	s.expectAck(10)
	s.acknowledge(9)
	<-s.ended
	if err := s.cause(); err != errUnacknowledged {
		t.Error(err)
	}
}

// survives checks that b gets count messages from a, and that a notices no loss.
func survives(t *testing.T, a, b *member, count int) {
	t.Helper()
	testkit.Eventually(t, "an outcome", func() bool { return len(b.received()) == count || a.losses.Load() > 0 })
	if a.losses.Load() > 0 {
		t.Error("the link was given up")
	}
}

// slowHandler takes four timeouts for each batch of messages.
type slowHandler struct{ Handler }

func (h slowHandler) Receive(batch []quorum.Message) (misdirected bool) {
	clock.Sleep(4 * short)
	return h.Handler.Receive(batch)
}

func TestSlowHandlerKeepsItsLink(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		a, b := start(t, short), newMember(t, short)
		b.opts.Handler = slowHandler{b}
		b.listen(t)
		for i := range 4 {
			a.post(b.addr, heartbeat(i))
			clock.Sleep(short)
		}
		survives(t, a, b, 4)
	})
}

func TestLargeMessageSurvivesSlowNetwork(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		a, b := start(t, short), start(t, short)
		p := newProxy(t, b.addr, short/16) // so a megabyte takes four timeouts
		a.post(p.addr, entry(0, make([]byte, 1<<20)))
		survives(t, a, b, 1)
	})
}

func TestIdleLinkClosesQuietly(t *testing.T) {
	t.Parallel()
	inBubble(t, func(t *testing.T) {
		a, b := start(t, short/4), start(t, short/4)
		a.post(b.addr, heartbeat(0))
		testkit.Eventually(t, "the outbox ends", a.hasNoOutbox)
		a.post(b.addr, heartbeat(1))
		survives(t, a, b, 2)
	})
}

func TestStaleIncomingConnectionCloses(t *testing.T) {
	t.Parallel()
	a, b := start(t, long), start(t, short/4)
	p := newProxy(t, b.addr, 0)
	testkit.Eventually(t, "a message arrives", func() bool {
		a.post(p.addr, heartbeat(0))
		return len(b.received()) > 0
	})
	p.cut()
	testkit.Eventually(t, "the receiver hangs up", func() bool { return p.hungUp.Load() == p.accepted.Load() })
}

func TestCloseDeliversTheQueue(t *testing.T) {
	a, b := start(t, long), start(t, long)
	a.closeTime = long
	for i := range 100 {
		a.Send(b.addr, entry(i, make([]byte, 1000)))
	}
	a.Close()
	a.post(b.addr, heartbeat(0))
	if got := len(b.received()); got != 100 {
		t.Errorf("%d messages arrived, want 100", got)
	}
}

// BenchmarkRoundTrip measures two small messages, each of which waits for the other.
func BenchmarkRoundTrip(b *testing.B) {
	x, y := newMember(b, long), newMember(b, long)
	back := make(chan struct{}, 1)
	m := entry(1, make([]byte, 100))
	x.opts.Handler = receiveFunc{x, func() { back <- struct{}{} }}
	y.opts.Handler = receiveFunc{y, func() { y.post(x.addr, m) }}
	x.listen(b)
	y.listen(b)
	b.ReportAllocs()
	for b.Loop() {
		x.post(y.addr, m)
		<-back
	}
}

type receiveFunc struct {
	Handler
	f func()
}

func (r receiveFunc) Receive([]quorum.Message) (misdirected bool) {
	r.f()
	return false
}
