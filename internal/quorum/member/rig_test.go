package member_test

import (
	"context"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"go.uber.org/goleak"

	"sigrun/internal/base/version"
	"sigrun/internal/config"
	"sigrun/internal/quorum"
	"sigrun/internal/quorum/member"
	"sigrun/internal/server"
	"sigrun/internal/sys/logs"
	"sigrun/internal/sys/vfs"
	"sigrun/internal/testkit"
)

// These tests run whole servers inside the test process. So they can stall a single file operation, and the race
// detector and the goroutine leak check cover the driver.
func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

// machine is one member.
type machine struct {
	*server.Server
	t        *testing.T
	addr     string // the address of the public port
	settings map[config.ID]string
	dir      string

	syncs   sync.RWMutex // read-locked by each sync of a log segment
	exited  atomic.Bool  // the server has asked to exit
	syncErr atomic.Pointer[error]
	stall   atomic.Pointer[stall]

	mu  sync.Mutex
	log strings.Builder
}

// startGroup starts three members as a parallel test, and returns when the first leads them. Its timeout is so long
// that a stalled machine causes no election.
func startGroup(t *testing.T) (leader, second, third *machine) {
	t.Parallel()
	var all [3]*machine
	var list []string
	for i := range all {
		port := strconv.Itoa(testkit.FreePort(t))
		all[i] = &machine{t: t, addr: "127.0.0.1:" + port, dir: t.TempDir(), settings: map[config.ID]string{
			config.Port: port, config.Bind: "127.0.0.1", config.Save: "3600 1", config.IOThreads: "2",
			config.QuorumSecret: strings.Repeat("s", 32), config.QuorumTimeout: "60000",
		}}
		list = append(list, fmt.Sprintf("%s@%d", all[i].addr, testkit.FreePort(t)))
	}
	for _, m := range all {
		m.settings[config.QuorumMembers] = strings.Join(list, " ")
		m.start()
	}
	awaitOK(all[:]...)
	return all[0], all[1], all[2]
}

func (m *machine) start() {
	t, files := m.t, vfs.NewFaulty(vfs.OS(""), m.inject)
	cfg := config.New(config.Options{
		FS: config.Files(files), WorkDir: m.dir, Version: version.Valkey, Memory: server.Memory,
	})
	for id, text := range m.settings {
		testkit.NoError(t, cfg.Assign(id, text))
	}
	s, err := server.Start(server.Options{
		Config: cfg, FS: files,
		Logf: m.logf,
		Exit: func(int) { m.exited.Store(true) },
	})
	testkit.NoError(t, err)
	m.Server = s
	t.Cleanup(func() { crash(s) })
}

func (m *machine) logf(_ logs.Level, format string, args ...any) {
	line := fmt.Sprintf(format, args...)
	m.t.Log(m.addr, line)
	m.mu.Lock()
	defer m.mu.Unlock()
	m.log.WriteString(line + "\n")
}

func (m *machine) timesLogged(text string) int {
	m.mu.Lock()
	defer m.mu.Unlock()
	return strings.Count(m.log.String(), text)
}

func (m *machine) takeSnapshot() {
	const line = "Wrote the group's snapshot"
	before := m.timesLogged(line)
	m.dialLocal().MustDo("BGREWRITEAOF")
	testkit.Eventually(m.t, "a snapshot", func() bool { return m.timesLogged(line) > before })
}

// crash ends a server without a handover.
func crash(s *server.Server) {
	s.Group().Halt()
	_ = s.Close() // a test may have broken its disk
}

func (m *machine) inject(op vfs.Op) (fault vfs.Fault) {
	if s := m.stall.Load(); s != nil && s.holds(op) {
		s.begun.Store(true)
		<-s.ended
	}
	if op.Kind != vfs.OpSync || !strings.HasSuffix(op.Path, ".wal") {
		return fault
	}
	m.syncs.RLock()
	defer m.syncs.RUnlock()
	if err := m.syncErr.Load(); err != nil {
		fault.Err = *err
	}
	return fault
}

// hangDisk stops the syncs of the log, until resume or the end of the test. The member still answers heartbeats.
func (m *machine) hangDisk() (resume func()) {
	m.syncs.Lock()
	resume = sync.OnceFunc(m.syncs.Unlock)
	m.t.Cleanup(resume)
	return resume
}

// stall holds up one kind of operation, on the files whose names have a prefix.
type stall struct {
	kind   vfs.OpKind
	prefix string
	begun  atomic.Bool // a matching operation has started
	ended  chan struct{}
	end    func()
}

func (s *stall) holds(op vfs.Op) bool {
	return op.Kind == s.kind && strings.HasPrefix(filepath.Base(op.Path), s.prefix)
}

// stallOn makes a stall, which ends with the test at the latest.
func (m *machine) stallOn(kind vfs.OpKind, prefix string) *stall {
	s := &stall{kind: kind, prefix: prefix, ended: make(chan struct{})}
	s.end = sync.OnceFunc(func() { close(s.ended) })
	context.AfterFunc(m.t.Context(), s.end)
	m.stall.Store(s)
	return s
}

func (m *machine) status() member.Status {
	status, _ := m.Group().Status()
	return status
}

// dial connects to the public port.
func (m *machine) dial() *testkit.Client { return testkit.Dial(m.t, m.addr) }

// dialLocal opens a connection that this member serves itself, without relaying it to the leader.
func (m *machine) dialLocal() *testkit.Client {
	ours, theirs := net.Pipe()
	testkit.NoError(m.t, m.Attach(theirs))
	return testkit.NewClient(m.t, ours)
}

// sendUncommitted sends a write, and returns once the leader has run it. The caller must keep it from committing.
func (m *machine) sendUncommitted(args ...string) *testkit.Client {
	c := m.dial()
	c.Send(args...)
	testkit.Eventually(m.t, "an uncommitted write", func() bool { return m.status().Uncommitted > 0 })
	return c
}

func (m *machine) awaitValue(key, want string) {
	m.t.Helper()
	c := m.dialLocal()
	testkit.Eventually(m.t, key+" on "+m.addr, func() bool { return c.Do("GET", key).Text == want })
}

func (m *machine) hasBackup() bool {
	_, err := os.Stat(filepath.Join(m.dir, "dump.rdb"))
	return err == nil
}

func awaitOK(members ...*machine) {
	for _, m := range members {
		testkit.Eventually(m.t, "the state ok", func() bool { return m.status().State == quorum.StateOK })
	}
}
