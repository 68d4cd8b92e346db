package server

import (
	"fmt"
	"strings"
	"sync"
	"syscall"
	"testing"

	"sigrun/internal/admin/servercmd"
	"sigrun/internal/base/clock"
	"sigrun/internal/config"
	"sigrun/internal/net/netio"
	"sigrun/internal/sys/logs"
	"sigrun/internal/sys/vfs"
	"sigrun/internal/testkit"
)

// TestAbortShutdown aborts a shutdown that a signal requested, before the housekeeper has begun it.
func TestAbortShutdown(t *testing.T) {
	s := startOn(t, vfs.NewMem(), clock.Real)
	c := client(t, s)
	want := func(text string) {
		t.Helper()
		if got := c.Do("SHUTDOWN", "ABORT").Text; got != text {
			t.Errorf("got %q, want %q", got, text)
		}
	}
	c.MustDo("DEBUG", "PAUSE-CRON", "1")
	want("ERR No shutdown in progress.")
	s.ShutdownBySignal("SIGTERM", servercmd.ShutdownOptions{})
	want("OK")
	want("ERR No shutdown in progress.")
	c.MustDo("DEBUG", "PAUSE-CRON", "0")
	c.MustDo("PING")
	s.ShutdownBySignal("SIGTERM", servercmd.ShutdownOptions{})
	s.Wait()
}

// SHUTDOWN finishes on a goroutine, which may start after the ABORT of another client.
func TestAbortOvertakesShutdown(t *testing.T) {
	s := startOn(t, vfs.NewMem(), clock.Real)
	first, second := s.BeginShutdown(servercmd.ShutdownOptions{}), s.BeginShutdown(servercmd.ShutdownOptions{})
	found := s.AbortShutdown()
	if err1, err2 := first(), second(); !found || err1 != errAborted || err2 != errAborted {
		t.Fatalf("AbortShutdown = %v, results %v and %v; want true and errAborted twice", found, err1, err2)
	}
	client(t, s).MustDo("SET", "k", "v")
}

// TestFailedShutdown: a server whose data can't be saved goes on, and stops when it
// is forced to.
func TestFailedShutdown(t *testing.T) {
	fsys := vfs.NewMem()
	s := startOn(t, fsys, clock.Real, "save", "3600 1000000")
	testkit.NoError(t, fsys.MkdirAll("/dump.rdb", 0o700)) // a directory here makes the save's rename fail
	c := client(t, s)
	for range 2 {
		if got := c.Do("SHUTDOWN").Text; got != "ERR Errors trying to SHUTDOWN. Check logs." {
			t.Errorf("SHUTDOWN = %q, want 'Errors trying to SHUTDOWN'", got)
		}
		c.MustDo("SET", "k", "v")
	}
	s.ShutdownBySignal("SIGINT", servercmd.ShutdownOptions{})
	testkit.Eventually(t, "the attempt ends", func() bool { return !s.attempts.isAsked() })
	c.MustDo("PING")
	c.Send("SHUTDOWN", "FORCE")
	s.Wait()
}

// TestSignalsDuringShutdown checks that a signal during a shutdown starts a new attempt if that shutdown fails, and
// that a second SIGINT ends the process at once.
func TestSignalsDuringShutdown(t *testing.T) {
	waits, goOn := make(chan struct{}), make(chan struct{})
	mem := vfs.NewMem()
	disk := vfs.NewFaulty(mem, func(op vfs.Op) (f vfs.Fault) {
		if op.Kind == vfs.OpOpen && strings.Contains(op.Path, "temp-") {
			waits <- struct{}{}
			<-goOn
			f.Err = syscall.EIO
		}
		return f
	})
	cfg := config.New(config.Options{FS: config.Files(disk), WorkDir: "/", Version: "9.1.2"})
	testkit.NoError(t, cfg.Assign(config.Port, "0"))
	testkit.NoError(t, cfg.Assign(config.Save, "3600 1"))
	exits := make(chan int, 1)
	var log logged
	s, err := Start(Options{
		Config: cfg, FS: disk, Driver: netio.DriverNet, Logf: log.add, Exit: func(code int) { exits <- code },
	})
	testkit.NoError(t, err)
	defer s.Close()
	first := make(chan error)
	go func() { first <- s.BeginShutdown(servercmd.ShutdownOptions{})() }()
	<-waits
	s.ShutdownBySignal("SIGTERM", servercmd.ShutdownOptions{})
	goOn <- struct{}{}
	if err := <-first; err == nil {
		t.Error("an attempt that could not save has succeeded")
	}
	<-waits // the attempt that the signal asked for
	if err := s.BeginShutdown(servercmd.ShutdownOptions{})(); err != errStopping {
		t.Errorf("a concurrent shutdown returned %v, want errStopping", err)
	}
	s.ShutdownBySignal("SIGTERM", servercmd.ShutdownOptions{}) // unlike SIGINT, does not force an exit
	select {
	case <-exits:
		t.Fatal("a second SIGTERM ended the process")
	default:
	}
	s.ShutdownBySignal("SIGINT", servercmd.ShutdownOptions{})
	if code := <-exits; code != 1 || !strings.Contains(log.text(), "You insist... exiting now.") {
		t.Errorf("exit status %d, want 1 and 'You insist' in the log:\n%s", code, log.text())
	}
	goOn <- struct{}{}
	<-waits // the attempt that the second SIGTERM asked for
	goOn <- struct{}{}
	testkit.Eventually(t, "all attempts are over", func() bool { return !s.attempts.isAsked() })
	if n := strings.Count(log.text(), "Errors trying to shut down the server."); n != 3 {
		t.Errorf("%d attempts have failed, want 3\n%s", n, log.text())
	}
	testkit.NoError(t, cfg.Assign(config.Save, ""))
}

// TestFirstRewriteStopsShutdown checks that SHUTDOWN fails while the initial AOF is being written, because the data is
// not on disk yet.
func TestFirstRewriteStopsShutdown(t *testing.T) {
	s := startOn(t, vfs.NewMem(), clock.Real)
	c := client(t, s)
	fillKeys(c, 1000)
	c.MustDo("CONFIG", "SET", "rdb-key-save-delay", "1000000000", "appendonly", "yes")
	testkit.Eventually(t, "the rewrite runs", s.persist.Rewriter.First)
	if got := c.Do("SHUTDOWN").Text; !strings.HasPrefix(got, "ERR Errors trying to SHUTDOWN") {
		t.Errorf("SHUTDOWN = %q, want 'Errors trying to SHUTDOWN'", got)
	}
	c.MustDo("PING")
	c.Send("SHUTDOWN", "FORCE")
	s.Wait()
}

// TestSignalWhileLoading checks that a signal ends a loading server at once, and leaves its file unchanged.
func TestSignalWhileLoading(t *testing.T) {
	mem := vfs.NewMem()
	first := startOn(t, mem, clock.Real)
	fillKeys(client(t, first), 1000)
	client(t, first).MustDo("SAVE")
	testkit.NoError(t, first.Close())
	file, err := vfs.ReadFile(mem, "/dump.rdb")
	testkit.NoError(t, err)

	goOn, exits := make(chan struct{}), make(chan int, 1)
	slow := vfs.NewFaulty(mem, func(op vfs.Op) (f vfs.Fault) {
		if op.Kind == vfs.OpRead && strings.HasSuffix(op.Path, "dump.rdb") {
			<-goOn
		}
		return f
	})
	cfg := config.New(config.Options{FS: config.Files(slow), WorkDir: "/", Version: "9.1.2"})
	testkit.NoError(t, cfg.Assign(config.Port, "0"))
	testkit.NoError(t, cfg.Assign(config.Save, "3600 1"))
	var log logged
	ended := make(chan struct{})
	go func() {
		defer close(ended)
		s, err := Start(Options{
			Config: cfg, FS: slow, Driver: netio.DriverNet, Logf: log.add, Exit: func(code int) { exits <- code },
			Loading: func(s *Server) { go s.ShutdownBySignal("SIGTERM", servercmd.ShutdownOptions{Save: true}) },
		})
		if err != nil {
			t.Error(err)
			return
		}
		testkit.NoError(t, s.Close())
	}()
	if code := <-exits; code != 0 {
		t.Errorf("exit status = %d, want 0", code)
	}
	if text := log.text(); !strings.Contains(text, "Received shutdown signal during loading, scheduling shutdown.\n") ||
		!strings.Contains(text, "ready to exit, bye bye") || strings.Contains(text, "Saving") {
		t.Errorf("want the signal and the exit in the log, but no save; got:\n%s", text)
	}
	if now, err := vfs.ReadFile(mem, "/dump.rdb"); err != nil || string(now) != string(file) {
		t.Errorf("the file is not what it was (%v)", err)
	}
	close(goOn)
	<-ended
}

// logged keeps the lines of a log.
type logged struct {
	mu    sync.Mutex
	lines strings.Builder
}

func (l *logged) add(_ logs.Level, format string, args ...any) {
	l.mu.Lock()
	defer l.mu.Unlock()
	fmt.Fprintf(&l.lines, format+"\n", args...)
}

func (l *logged) text() string {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.lines.String()
}
