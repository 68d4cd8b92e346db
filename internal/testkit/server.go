package testkit

import (
	"bytes"
	"cmp"
	"fmt"
	"io"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"runtime"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"
	"testing"
	"time"
)

const (
	loopback     = "127.0.0.1"
	startTimeout = 2 * time.Minute  // a race build on a busy machine is slow, and so is a load of millions of keys
	stopTimeout  = 15 * time.Second // Valkey waits up to 10 s for its replicas
	tailLines    = 60
)

var allLoops = []string{"--io-threads-always-active", "yes"}

// Server is one server process, killed when its test ends. Its fields are
// read-only. After Kill9 or Stop, Restart runs it again on the same port and
// folder.
type Server struct {
	Addr string // host:port
	Host string
	Port int
	Dir  string // working directory, removed when the test ends
	Pid  int
	// Startup is the time from the latest start of the process to its first PONG.
	Startup time.Duration

	t       testing.TB
	name    string // for messages
	binary  string
	word    []string // what comes before the options: "server" for sigrun
	own     []string // default options for this kind of server
	args    []string
	env     []string
	launch  func(*exec.Cmd) error // nil stands for Cmd.Start
	logPath string
	cmd     *exec.Cmd
	exited  chan struct{} // closed when cmd has been waited for

	mayLoad        bool
	panicsExpected bool
	paused         atomic.Bool
}

// ExpectPanics lets the test pass even if the server logs a recovered panic.
func (s *Server) ExpectPanics() { s.panicsExpected = true }

// failOnContainedPanic fails the test if the server logged a recovered panic, which could otherwise be mistaken for an
// expected error reply.
func (s *Server) failOnContainedPanic() {
	if _, report, found := strings.Cut(s.Log(), "Contained a panic"); found && !s.panicsExpected {
		s.t.Errorf("%s contained a panic%.4000s", s.name, report)
	}
}

// StartPeer starts the real Valkey. args override the test defaults: a free port on loopback, its own directory, no
// save points, DEBUG allowed. If args[0] does not begin with "--", it is the config file.
func StartPeer(t testing.TB, args ...string) *Server {
	t.Helper()
	return start(t, &Server{name: "peer", binary: PeerBinary(t)}, args)
}

// StartRedis starts a real Redis of the series "7.0", "8.2" or "8.8", with args as in StartPeer.
// If `make peers` could not install it, the test is NotRun, or fails if CI=true.
func StartRedis(t testing.TB, series string, args ...string) *Server {
	t.Helper()
	return start(t, &Server{name: "Redis " + series, binary: RedisBinary(t, series)}, args)
}

// StartModulePeer starts the real Valkey with the JSON, search, time series and Bloom modules of Redis Stack. If they
// are missing, the test is skipped, or fails in CI.
func StartModulePeer(t testing.TB, args ...string) *Server {
	t.Helper()
	return start(t, &Server{name: "the peer with modules", binary: ModulePeerBinary(t)}, args)
}

// StartSigrun starts a sigrun built from this tree, with args as in StartPeer. Unless args
// say otherwise, it deals its connections out to all its event loops in turn. A test's light load
// would never wake a second loop.
func StartSigrun(t testing.TB, args ...string) *Server {
	t.Helper()
	return start(t, &Server{name: "sigrun", binary: SigrunBinary(t), word: []string{"server"}, own: allLoops}, args)
}

// StartSigrunUnder is StartSigrun through a wrapper: a program and its first arguments,
// which must replace itself with the command line that follows them.
func StartSigrunUnder(t testing.TB, wrapper []string, args ...string) *Server {
	t.Helper()
	word := slices.Concat(wrapper[1:], []string{SigrunBinary(t), "server"})
	return start(t, &Server{name: "sigrun", binary: wrapper[0], word: word, own: allLoops}, args)
}

func start(t testing.TB, s *Server, args []string) *Server {
	t.Helper()
	if err := s.tryStart(t, args); err != nil {
		t.Fatalf("%s did not start: %v", s.name, err)
	}
	return s
}

// tryStart runs the server for the first time. It retries on another port if another process took the port first.
func (s *Server) tryStart(t testing.TB, args []string) (err error) {
	t.Helper()
	s.t, s.args = t, args
	if s.Dir == "" {
		s.Dir = t.TempDir()
	}
	s.Host = cmp.Or(s.Host, loopback)
	s.logPath = filepath.Join(s.Dir, "stdout.log")
	t.Cleanup(func() {
		s.Kill9()
		s.failOnContainedPanic()
		if t.Failed() {
			t.Logf("end of the log of %s, port %d:\n%s", s.name, s.Port, s.LogTail())
		}
	})
	fixedPort := s.Port
	for range 5 {
		if fixedPort == 0 {
			s.Port = FreePort(t)
		}
		s.Addr = net.JoinHostPort(s.Host, strconv.Itoa(s.Port))
		err = s.run()
		if err == nil || !strings.Contains(s.LogTail(), "Failed listening on port "+strconv.Itoa(s.Port)) {
			break
		}
	}
	return err
}

// Restart runs the server again on the same port and folder, with args in place
// of the earlier ones if there are any. The server must have ended.
func (s *Server) Restart(args ...string) {
	s.t.Helper()
	if len(args) > 0 {
		s.args = args
	}
	if err := s.run(); err != nil {
		s.t.Fatalf("%s did not start again: %v", s.name, err)
	}
}

// argv returns the command line: the config file, testkit's default options, then the test's options.
func (s *Server) argv() []string {
	argv, rest := append([]string{}, s.word...), s.args
	if len(rest) > 0 && !strings.HasPrefix(rest[0], "--") {
		argv, rest = append(argv, rest[0]), rest[1:]
	}
	argv = append(argv, "--port", strconv.Itoa(s.Port), "--bind", s.Host, "--dir", s.Dir,
		"--save", "", "--enable-debug-command", "yes")
	return slices.Concat(argv, s.own, rest)
}

// run starts the process and waits until it serves commands.
func (s *Server) run() error {
	log, err := os.OpenFile(s.logPath, os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o644)
	if err != nil {
		return err
	}
	defer log.Close() // the process has its own copy
	started := len(s.Log())
	cmd := exec.Command(s.binary, s.argv()...)
	cmd.Dir, cmd.Stdout, cmd.Stderr = s.Dir, log, log
	cmd.Env = slices.Concat(os.Environ(), []string{nextHashSeed(s.t)}, s.env)
	DieWithUs(cmd)
	launch := s.launch
	if launch == nil {
		launch = (*exec.Cmd).Start
	}
	began := time.Now()
	launched, exited := make(chan error), make(chan struct{})
	go func() {
		runtime.LockOSThread() // the child dies if this thread exits; see DieWithUs
		defer runtime.UnlockOSThread()
		launched <- launch(cmd)
		_ = cmd.Wait() // the exit code is read from cmd.ProcessState
		close(exited)
	}()
	if err := <-launched; err != nil {
		return err
	}
	s.cmd, s.Pid, s.exited = cmd, cmd.Process.Pid, exited
	s.paused.Store(false)
	if !poll(startTimeout, func() bool { return s.Exited() || s.serves(started) }) {
		s.Kill9()
		return fmt.Errorf("no answer to PING within %v", startTimeout)
	}
	if s.Exited() {
		return fmt.Errorf("%w with %v", ErrExited, cmd.ProcessState)
	}
	s.Startup = time.Since(began)
	return nil
}

// serves reports whether the server is ready for commands, according to PING. If PING needs a password, it looks for
// the "Ready" message in the log, from byte offset started.
func (s *Server) serves(started int) bool {
	conn, err := net.DialTimeout("tcp", s.Addr, time.Second)
	if err != nil {
		return false
	}
	defer hangUp(conn.(*net.TCPConn))
	_ = conn.SetDeadline(time.Now().Add(time.Second))
	if _, err := conn.Write([]byte("PING\r\n")); err != nil {
		return false
	}
	var buf [64]byte
	n, err := conn.Read(buf[:])
	switch reply := buf[:n]; {
	case err != nil:
		return false
	case bytes.HasPrefix(reply, []byte("-LOADING")):
		return s.mayLoad
	case bytes.HasPrefix(reply, []byte("-NOAUTH")):
		return strings.Contains(s.Log()[started:], "Ready to accept connections")
	}
	return true
}

// hangUp closes a connection, and waits until its deadline for the server to do the same. Otherwise
// a test that counts clients could still see this one, for another event loop may serve it.
func hangUp(conn *net.TCPConn) {
	_ = conn.CloseWrite()
	_, _ = io.Copy(io.Discard, conn)
	_ = conn.Close()
}

// Exited reports whether the process has ended.
func (s *Server) Exited() bool {
	select {
	case <-s.exited:
		return true
	default:
		return false
	}
}

// Kill9 kills the process and waits for it to exit. It may be called again.
func (s *Server) Kill9() {
	if s.cmd == nil {
		return
	}
	s.collectCoverage()
	_ = s.cmd.Process.Kill() // the process may have exited already
	<-s.exited
}

// Terminate asks the server to shut down, as a service manager does, and does not wait.
func (s *Server) Terminate() {
	s.t.Helper()
	if err := terminate(s.cmd.Process); err != nil && !s.Exited() {
		s.t.Fatalf("stopping %s: %v", s.name, err)
	}
}

// Stop asks the server to shut down and returns its exit code. The test fails if the
// shutdown times out.
func (s *Server) Stop() int {
	s.t.Helper()
	s.Terminate()
	return s.WaitExit(stopTimeout)
}

// WaitExit waits until the process has ended by itself and returns its exit
// code, -1 if a signal ended it.
func (s *Server) WaitExit(d time.Duration) int {
	s.t.Helper()
	select {
	case <-s.exited:
		return s.cmd.ProcessState.ExitCode()
	case <-time.After(d):
		s.t.Fatalf("%s still runs after %v", s.name, d)
		return 0
	}
}

// State describes how the process ended. Call it after WaitExit.
func (s *Server) State() *os.ProcessState { return s.cmd.ProcessState }

// Log is all that the server has written to its standard output and error, in
// all its runs.
func (s *Server) Log() string {
	text, err := os.ReadFile(s.logPath)
	if err != nil {
		return err.Error()
	}
	return string(text)
}

// LogTail returns the last lines of the log. After a Go crash it returns the start of the crash report instead, which
// shows the cause.
func (s *Server) LogTail() string { return tailOf(s.Log()) }

var crashReport = regexp.MustCompile(`^(panic: |fatal error: |unexpected fault address )`)

func tailOf(log string) string {
	lines := strings.Split(strings.TrimRight(log, "\n"), "\n")
	first := slices.IndexFunc(lines, crashReport.MatchString)
	if first < 0 {
		first = max(0, len(lines)-tailLines)
	}
	return strings.Join(lines[first:min(first+tailLines, len(lines))], "\n")
}

// WaitLog waits until text appears in the server's log.
func (s *Server) WaitLog(text string) {
	s.t.Helper()
	what := fmt.Sprintf("%q in the log of %s", text, s.name)
	Eventually(s.t, what, func() bool { return strings.Contains(s.Log(), text) })
}

// Dial returns a new connection to s, closed when the test ends.
func (s *Server) Dial(t testing.TB) *Client {
	t.Helper()
	return Dial(t, s.Addr)
}

// Do runs one command on a connection of its own.
func (s *Server) Do(args ...string) Reply {
	s.t.Helper()
	c := Dial(s.t, s.Addr)
	defer c.Close()
	return c.Do(args...)
}

// coverDir is where the processes that tests start write their coverage counters, or "" outside `make cover`.
var coverDir = os.Getenv("SIGRUN_COVER")

// Covering reports whether tests and servers count the statements that they execute, which costs time and memory.
func Covering() bool { return coverDir != "" }

func init() {
	// `go test` points GOCOVERDIR to a folder of its own, and drops what other programs write there.
	if Covering() {
		_ = os.Setenv("GOCOVERDIR", coverDir) // fails only for a malformed name
	}
}

// collectCoverage lets a sigrun write its counters before it is killed. A paused one loses them, because it must not
// run again.
func (s *Server) collectCoverage() {
	isSigrun := slices.Contains(s.cmd.Args, os.Getenv("SIGRUN_BIN"))
	if !Covering() || !isSigrun || s.paused.Load() || s.Exited() {
		return
	}
	if requestCounters(s.cmd.Process) == nil {
		poll(stopTimeout, s.Exited)
	}
}
