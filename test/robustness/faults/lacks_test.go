package faults

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"testing"

	"sigrun/internal/testkit"
	"sigrun/test/robustness/variants"
)

// servers are the patched builds. Each is built once.
var servers struct {
	dir        string // removed by TestMain
	injectable server
	defective  server
}

type server struct {
	once sync.Once
	path string
}

// use makes t start a server with the edits, which it builds under that name the first time.
func (s *server) use(t *testing.T, name string, edits ...variants.Edit) {
	t.Helper()
	variants.Need(t)
	s.once.Do(func() {
		dir := filepath.Join(servers.dir, name)
		testkit.NoError(t, os.Mkdir(dir, 0o755))
		s.path = variants.Build(t, dir, edits...)
	})
	if s.path == "" {
		t.Fatalf("the %s server could not be built", name)
	}
	variants.Start(t, s.path)
}

// mayFail makes the servers of t obey inject.
func mayFail(t *testing.T) {
	t.Helper()
	servers.injectable.use(t, "injectable", variants.FileFaults...)
}

// lack is mayFail for servers that also do without a defence.
func lack(t *testing.T, defence string) {
	t.Helper()
	servers.defective.use(t, "defective", slices.Concat(variants.FileFaults, variants.Defences)...)
	t.Setenv("SIGRUN_LACKS", defence)
}

func TestMain(m *testing.M) {
	dir, err := os.MkdirTemp("", "sigrun-faults-servers-")
	if err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
	servers.dir = dir
	code := m.Run()
	_ = os.RemoveAll(dir)
	os.Exit(code)
}
