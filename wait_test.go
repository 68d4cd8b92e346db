package sigrun_test

import (
	"errors"
	"net"
	"os"
	"strconv"
	"strings"
	"testing"

	"sigrun"
	"sigrun/internal/testkit"
)

func wantCause(t *testing.T, s *sigrun.Server, cause string) {
	t.Helper()
	if err := s.Wait(); err == nil || !strings.Contains(err.Error(), cause) {
		t.Errorf("Wait returned %v, want %q", err, cause)
	}
}

func TestWaitAfterCrash(t *testing.T) {
	s := start(t, sigrun.Options{Settings: map[string]string{"enable-debug-command": "yes"}})
	dial(t, s).Send("DEBUG", "PANIC")
	wantCause(t, s, "asked for a crash")
}

func TestWaitAfterShutdownDuringScript(t *testing.T) {
	s := start(t, sigrun.Options{Settings: map[string]string{"busy-reply-threshold": "1"}})
	c := dial(t, s)
	c.MustDo("PING")
	dial(t, s).Send("EVAL", "while true do end", "0")
	testkit.Eventually(t, "a busy script", func() bool { return strings.HasPrefix(c.Do("GET", "k").Text, "BUSY") })
	c.Send("SHUTDOWN", "NOSAVE")
	testkit.NoError(t, s.Wait())
}

func TestWaitAfterReplicaDiverges(t *testing.T) {
	primary := start(t, sigrun.Options{Addr: "127.0.0.1:0", Settings: map[string]string{
		"enable-debug-command": "yes", "repl-diskless-sync-delay": "0",
	}})
	replica := start(t, sigrun.Options{Settings: map[string]string{"propagation-error-behavior": "panic"}})
	host, port, err := net.SplitHostPort(primary.Addr())
	testkit.NoError(t, err)
	c := dial(t, replica)
	c.MustDo("REPLICAOF", host, port)
	testkit.Eventually(t, "the link", func() bool { return c.Info("master_link_status") == "up" })
	dial(t, primary).MustDo("DEBUG", "REPLICATE", "LSET", "missing", "0", "x")
	wantCause(t, replica, "no such key")
}

func TestWaitAfterClusterConfigIsLost(t *testing.T) {
	dir := t.TempDir()
	s := start(t, sigrun.Options{Dir: dir, Settings: map[string]string{
		"cluster-enabled": "yes", "bind": "127.0.0.1",
		"port": strconv.Itoa(testkit.FreePort(t)), "cluster-port": strconv.Itoa(testkit.FreePort(t)),
	}})
	testkit.NoError(t, os.Rename(dir, dir+"-moved"))
	dial(t, s).Send("CLUSTER", "SET-CONFIG-EPOCH", "7")
	if err := s.Wait(); !errors.Is(err, os.ErrNotExist) {
		t.Errorf("Wait returned %v", err)
	}
}
