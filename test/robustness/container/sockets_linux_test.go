package container

import (
	"fmt"
	"net"
	"os"
	"path/filepath"
	"testing"

	"sigrun/internal/sys/vfs"
	"sigrun/internal/testkit"
)

// advisedSize has the maxmemory that the manual advises.
var advisedSize = size{256 * mb, 69}

// TestSockets has clients whose bytes are all in the kernel, a little for each of them. Only version 2 charges those.
func TestSockets(t *testing.T) {
	needVersion2(t)
	playAll(t, advisedSize, allKeysLRU, []cell{
		{"idle-subscribers", idleSubscribers},
		{"idle-monitors", idleMonitors},
		{"unread-replies", unreadReplies},
		{"unread-tls", unreadSecureReplies},
		{"quitters", quitters},
		{"idle-replicas", idleReplicas(60)},
		{"neighbours", neighbours},
	})
}

// TestIdlePeers has peers that do not read, and that cost memory in either version of cgroups.
func TestIdlePeers(t *testing.T) {
	needCgroups(t)
	playAll(t, advisedSize, allKeysLRU, []cell{
		{"unix-replies", unreadOnUnix([]string{"GET", largeKey})},
		{"unix-quitters", unreadOnUnix([]string{"GETRANGE", largeKey, "0", "180000"}, []string{"QUIT"})},
		{"many-replicas", idleReplicas(150)},
	})
}

const largeKey, largeSize = "large", 500_000

// withOwnCode drops the program from the page cache, so that the next container pays for its code as a real one does.
func (tr *trial) withOwnCode() *trial {
	program, err := vfs.Open(vfs.OS(""), testkit.SigrunBinary(tr))
	testkit.NoError(tr, err)
	defer program.Close()
	vfs.DropCache(program, 0, 0)
	return tr
}

// fillWithLarge fills a server with few requests, which is quick under emulation too.
func (s *server) fillWithLarge() *server {
	s.add(s.tr.maxMemory()*9/10, largeSize)
	s.write([]string{"SET", largeKey, noise(largeSize)})
	return s
}

// outlast checks that the server gets over what event leaves in its sockets, and that the data does not pay for it.
func (s *server) outlast(event func()) {
	expectKeys := s.keepsKeys()
	event()
	s.Await("the end of the shortage", func() bool { return s.Field("sigrun_memory_short") == "0" })
	s.write([]string{"SET", largeKey, noise(largeSize)})
	expectKeys()
}

// abandon has n new clients send requests, and never read. The server may refuse or close them.
func (s *server) abandon(n int, to endpoint, requests ...[]string) {
	for range n {
		if err := s.tr.dial(to).TrySend(requests...); err != nil {
			s.noteClosed("clients", err)
		}
		s.write([]string{"PING"})
	}
}

func idleSubscribers(tr *trial) {
	s := tr.withOwnCode().start().fillWithLarge()
	s.outlast(func() {
		a := s.newAudience(100, 1)
		a.publish(4*mb, 20_000)
		a.noteDrops()
	})
}

func idleMonitors(tr *trial) {
	s := tr.withOwnCode().start().fillWithLarge()
	s.outlast(func() {
		s.abandon(100, s.plain(), []string{"MONITOR"})
		s.send(3*mb, 20_000, rate, func() []string { return []string{"EXISTS", fmt.Sprintf("%020000d", 0)} })
	})
}

func unreadReplies(tr *trial) {
	s := tr.withOwnCode().start().fillWithLarge()
	s.outlast(func() { s.abandon(400, s.plain(), []string{"GET", largeKey}) })
}

func unreadSecureReplies(tr *trial) {
	s, secure := tr.withOwnCode().startWithTLS()
	s.fillWithLarge().outlast(func() { s.abandon(400, secure, []string{"GET", largeKey}) })
}

// quitters leave their replies in sockets that belong to no client any more.
func quitters(tr *trial) {
	s := tr.withOwnCode().start().fillWithLarge()
	s.outlast(func() {
		s.abandon(250, s.plain(), []string{"GET", largeKey}, []string{"QUIT"})
		for range 100 {
			c := tr.dial(s.plain())
			id := c.MustDo("CLIENT", "ID").Int()
			testkit.NoError(tr, c.TrySend([]string{"GET", largeKey}))
			_, _ = c.Conn().Read(make([]byte, 1)) // the reply is in the socket, or the client has been closed
			s.write([]string{"CLIENT", "KILL", "ID", fmt.Sprint(id)})
		}
		for range 100 {
			c := tr.dial(s.plain())
			testkit.NoError(tr, c.TrySend([]string{"GET", largeKey}))
			_ = c.Conn().(*net.TCPConn).CloseWrite() // the server may have been quicker
			s.write([]string{"PING"})
		}
	})
}

// unreadOnUnix leaves replies in Unix sockets, where the server cannot free them. A client that reads is still served.
func unreadOnUnix(requests ...[]string) func(*trial) {
	return func(tr *trial) {
		dir, err := os.MkdirTemp("", "") // the path of a socket has to be short
		testkit.NoError(tr, err)
		tr.Cleanup(func() { testkit.NoError(tr, os.RemoveAll(dir)) })
		to := endpoint{addr: filepath.Join(dir, "socket")}
		s := tr.withOwnCode().start("unixsocket " + testkit.Quote(to.addr)).fillWithLarge()
		s.outlast(func() { s.abandon(800, to, requests...) })
		if got := len(tr.dial(to).MustDo("GET", largeKey).Text); got != largeSize {
			tr.Errorf("a client that reads got %d bytes, want %d", got, largeSize)
		}
	}
}

func idleReplicas(n int) func(*trial) {
	return func(tr *trial) { tr.withOwnCode().start().fillWithLarge().outlastReplicas(n) }
}

func (s *server) outlastReplicas(n int) {
	tr := s.tr
	s.outlast(func() {
		s.write([]string{"SET", largeKey, noise(largeSize)})
		first := tr.dial(s.plain())
		testkit.NoError(tr, first.TrySend([]string{"PSYNC", "?", "-1"})) // which starts the backlog
		s.Await("a replica", func() bool { return s.Number("connected_slaves") == 1 })
		first.Close()
		info := s.Info("replication")
		next := fmt.Sprint(atoi(info["master_repl_offset"]) + 1)
		s.abandon(n, s.plain(), []string{"PSYNC", info["master_replid"], next})
		s.send(6*mb, largeSize, rate, func() []string { return []string{"SET", largeKey, noise(largeSize)} })
	})
}

// neighbours are clients in the server's own cgroup, which then pays for both ends of each connection.
func neighbours(tr *trial) {
	s := tr.withOwnCode().start().fillWithLarge()
	s.outlast(func() {
		own := cgroupOf(tr, os.Getpid())
		testkit.NoError(tr, cgroupOf(tr, s.Number("process_id")).Write("cgroup.procs", os.Getpid()))
		clients := repeat(150, func() *testkit.Client { return tr.dial(s.plain()) })
		testkit.NoError(tr, own.Write("cgroup.procs", os.Getpid()))
		for _, c := range clients {
			testkit.NoError(tr, c.TrySend([]string{"GET", largeKey}))
			s.write([]string{"PING"})
		}
	})
}
