package server

import (
	"errors"
	"strings"
	"testing"

	"sigrun/internal/config"
	"sigrun/internal/sys/vfs"
	"sigrun/internal/testkit"
)

func TestFewThreads(t *testing.T) {
	if _, err := LoopsFor(8); err == nil || !strings.Contains(err.Error(), "ulimit -u") {
		t.Errorf("LoopsFor(8) returned %v, want an error that mentions ulimit -u", err)
	}
	loops, err := LoopsFor(20)
	testkit.NoError(t, err)
	cfg := config.New(config.Options{WorkDir: "/"})
	testkit.NoError(t, errors.Join(cfg.Assign(config.Port, "0"), cfg.Assign(config.IOThreads, "16")))
	log := &logLines{}
	s, err := Start(Options{Config: cfg, FS: vfs.NewMem(), MaxLoops: loops, Logf: log.logf})
	testkit.NoError(t, err)
	defer s.Close()
	if n := len(s.net.Loops()); n > loops+1 || !log.has("event loops to 3.") { // one more serves net.Conns
		t.Errorf("got %d loops, want at most %d and a warning in the log", n, loops+1)
	}
}
