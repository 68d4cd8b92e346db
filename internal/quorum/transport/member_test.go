package transport

import (
	"context"
	"crypto/tls"
	"io"
	"net"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	pb "go.etcd.io/raft/v3/raftpb"
	"go.uber.org/goleak"

	"sigrun/internal/base/clock"
	"sigrun/internal/net/peer"
	"sigrun/internal/quorum"
	"sigrun/internal/sys/logs"
	"sigrun/internal/testkit"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

const (
	long  = time.Hour              // a timeout that no test reaches
	short = 200 * time.Millisecond // a timeout that tests wait for
)

// member is a Transport with a Handler that records.
type member struct {
	*Transport
	id          quorum.ID // unless 0, only messages for this ID are accepted
	addr        quorum.Addr
	credentials atomic.Pointer[Credentials]
	losses      atomic.Int64
	stall       sync.RWMutex // locking it blocks Receive
	onSnapshot  func(t quorum.Transfer, size int64, open func() io.Reader) error

	mu           sync.Mutex
	messages     []quorum.Message
	largestBatch int
}

func newMember(t testing.TB, timeout time.Duration) *member {
	m := new(member)
	m.setSecrets("secret")
	m.Transport = New(Options{
		Handler: m, Timeout: timeout,
		Credentials: func() Credentials { return *m.credentials.Load() },
		Logf:        func(logs.Level, string, ...any) {},
	})
	m.dialSocket = dialSocket
	t.Cleanup(m.Close)
	return m
}

// start returns a member that listens.
func start(t testing.TB, timeout time.Duration) *member { return newMember(t, timeout).listen(t) }

func (m *member) listen(t testing.TB) *member {
	var ln net.Listener
	ln, m.addr = listen(t)
	m.Serve(ln)
	return m
}

func listen(t testing.TB) (net.Listener, quorum.Addr) {
	ln, err := newListener()
	testkit.NoError(t, err)
	t.Cleanup(func() { ln.Close() })
	return ln, quorum.Addr{Host: "127.0.0.1", Port: 1, LinkPort: ln.Addr().(*net.TCPAddr).Port}
}

// nobody is an address at which nothing listens. No test is given so low a port.
var nobody = quorum.Addr{Host: "127.0.0.1", Port: 2, LinkPort: 1}

func (m *member) setSecrets(secrets ...string) { m.credentials.Store(&Credentials{Secrets: secrets}) }

func (m *member) Receive(batch []quorum.Message) (misdirected bool) {
	if m.id != 0 && batch[0].To != m.id {
		return true
	}
	m.stall.RLock()
	defer m.stall.RUnlock()
	m.mu.Lock()
	defer m.mu.Unlock()
	m.messages = append(m.messages, batch...)
	m.largestBatch = max(m.largestBatch, len(batch))
	return false
}

func (m *member) Unreachable(quorum.Addr) { m.losses.Add(1) }

func (m *member) Hello() quorum.Hello { return quorum.Hello{ID: 7, Group: "g"} }

func (m *member) ReceiveSnapshot(t quorum.Transfer, size int64, open func() io.Reader) error {
	return m.onSnapshot(t, size, open)
}

// Pipe echoes.
func (m *member) Pipe(nc net.Conn, config *tls.Config) {
	conn := tls.Server(nc.(*net.TCPConn), config)
	defer conn.Close()
	_, _ = io.Copy(conn, conn)
}

func (m *member) post(to quorum.Addr, messages ...quorum.Message) {
	for _, message := range messages {
		m.Send(to, message)
	}
	m.Flush()
}

func (m *member) received() []quorum.Message {
	m.mu.Lock()
	defer m.mu.Unlock()
	return slices.Clone(m.messages)
}

func (m *member) await(t testing.TB, count int) []quorum.Message {
	t.Helper()
	testkit.Eventually(t, "the messages arrive", func() bool { return len(m.received()) >= count })
	return m.received()
}

func (m *member) awaitLoss(t testing.TB) {
	t.Helper()
	testkit.Eventually(t, "Unreachable is called", func() bool { return m.losses.Load() > 0 })
}

func heartbeat(index int) quorum.Message {
	return quorum.Message{Raft: &pb.Message{Type: pb.MsgHeartbeat.Enum(), Index: new(uint64(index))}}
}

func entry(index int, data []byte) quorum.Message {
	entries := []*pb.Entry{{Data: data}}
	return quorum.Message{Raft: &pb.Message{Type: pb.MsgApp.Enum(), Index: new(uint64(index)), Entries: entries}}
}

// proxy stands for the network in front of a member.
type proxy struct {
	addr     quorum.Addr
	target   atomic.Pointer[quorum.Addr] // where new connections are forwarded
	pause    time.Duration               // delay after each 16 KB
	accepted atomic.Int64
	// Connections numbered up to these values drop everything in that direction, even a close.
	lostForth, lostBack atomic.Int64
	hungUp              atomic.Int64 // connections that the member has closed
	// mtu, unless 0, black-holes one direction of a connection once more bytes than this arrive at once.
	mtu atomic.Int64
}

func newProxy(t testing.TB, to quorum.Addr, pause time.Duration) *proxy {
	var tasks sync.WaitGroup
	t.Cleanup(tasks.Wait) // a bubble must outlast its goroutines
	ln, addr := listen(t)
	p := &proxy{addr: addr, pause: pause}
	p.target.Store(&to)
	tasks.Go(func() {
		for {
			front, err := ln.Accept()
			if err != nil {
				return
			}
			defer front.Close()
			back, err := dialSocket(peer.Dialer{}, context.Background(), p.target.Load().Link())
			if err != nil {
				return
			}
			defer back.Close()
			number := p.accepted.Add(1)
			tasks.Go(func() { p.pass(back, front, number, &p.lostForth) })
			tasks.Go(func() {
				p.pass(front, back, number, &p.lostBack)
				p.hungUp.Add(1)
			})
		}
	})
	return p
}

func (p *proxy) pass(to, from net.Conn, number int64, lostUpTo *atomic.Int64) {
	buffer := make([]byte, 16<<10)
	for stalled := false; ; {
		n, err := from.Read(buffer)
		if mtu := p.mtu.Load(); mtu != 0 && int64(n) > mtu {
			stalled = true
		}
		if number > lostUpTo.Load() && !stalled {
			_, _ = to.Write(buffer[:n])
			if err != nil {
				closeWrite(to)
			}
		}
		if err != nil {
			return
		}
		clock.Sleep(p.pause * time.Duration(n) / time.Duration(len(buffer)))
	}
}

// cut turns the present connections into black holes.
func (p *proxy) cut() {
	p.lostForth.Store(p.accepted.Load())
	p.lostBack.Store(p.accepted.Load())
}
