package faults

import (
	_ "embed"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"testing"

	"sigrun/internal/testkit"
	"sigrun/test/robustness/variants"
)

//go:embed testdata/lacks.go
var lacksSource string

// defences are what controls do without: one server has the edits for all of them, and
// is told by the environment which one it lacks.
var defences = []variants.Edit{
	{File: "internal/sys/vfs/lacks.go", New: lacksSource},

	// sync: the bytes of a file are made durable.
	{
		File: "internal/sys/vfs/os_linux.go",
		Old:  "func syncData(f *os.File) error {\n",
		New:  "func syncData(f *os.File) error {\n\tif Lacks(\"sync\") {\n\t\treturn nil\n\t}\n",
	},
	// AOF sync: the AOF is made durable.
	{
		File: "internal/storage/aof/sync.go",
		Old:  "\terr := f.Sync()\n",
		New:  "\terr := error(nil)\n\tif !vfs.Lacks(\"AOF sync\") {\n\t\terr = f.Sync()\n\t}\n",
	},
	// folder sync: the name of a file is made durable.
	{
		File: "internal/sys/vfs/os.go",
		Old:  "func (o osFS) SyncDir(dir string) error { return syncDir(o.resolve(dir)) }",
		New:  "func (o osFS) SyncDir(dir string) error {\n\tif Lacks(\"folder sync\") {\n\t\treturn nil\n\t}\n\treturn syncDir(o.resolve(dir))\n}",
	},
	// tidying: the temporary file of a replacement that failed is removed.
	{
		File: "internal/sys/vfs/replace.go",
		Old:  "_ = fsys.Remove(temp)\n",
		New:  "if !Lacks(\"tidying\") {\n\t\t\t_ = fsys.Remove(temp)\n\t\t}\n",
	},
	// replacing: a new file is written beside the old one and then renamed.
	{
		File: "internal/sys/vfs/replace.go",
		Old:  "return ReplaceFile(fsys, path, tempName(path), perm,",
		New:  "return ReplaceFile(fsys, path, map[bool]string{false: tempName(path), true: path}[Lacks(\"replacing\")], perm,",
	},
	// exit: after a failed write the server ends if every reply promises durability.
	{
		File: "internal/storage/aof/writer.go",
		Old:  "if w.dead.CompareAndSwap(false, true) && w.Fatal != nil {",
		New:  "if !vfs.Lacks(\"exit\") && w.dead.CompareAndSwap(false, true) && w.Fatal != nil {",
	},
	// flush: replies leave when what they tell of has been written, not a moment before.
	{
		File: "internal/storage/aof/writer.go",
		Old:  "func (w *Writer) Flush(upTo uint64) bool {\n",
		New:  "func (w *Writer) Flush(upTo uint64) bool {\n\tif vfs.Lacks(\"flush\") && upTo > 0 {\n\t\tw.kick.commit()\n\t\treturn true\n\t}\n",
	},
	// patience: nobody waits for a sync that is under way.
	{
		File: "internal/storage/aof/writer.go",
		Old:  "func (w *Writer) push() {\n",
		New:  "func (w *Writer) push() {\n\tif vfs.Lacks(\"patience\") {\n\t\tw.syncMu.Lock()\n\t\tdefer w.syncMu.Unlock()\n\t}\n",
	},
	// write errors: a failed write is not taken for a good one.
	{
		File: "internal/storage/aof/output.go",
		Old:  "\tclear(o.views)\n\tif err != nil {\n",
		New:  "\tclear(o.views)\n\tif err != nil && !vfs.Lacks(\"write errors\") {\n",
	},
	// sync errors: nor is a failed sync.
	{
		File: "internal/storage/aof/sync.go",
		Old:  "\tif err != nil {\n\t\tw.syncFailed(err)\n",
		New:  "\tif err != nil && !vfs.Lacks(\"sync errors\") {\n\t\tw.syncFailed(err)\n",
	},
	// aim: what is cut off a damaged AOF is what cannot be read.
	{
		File: "internal/storage/aof/load.go",
		Old:  "return l.truncate(name, good)",
		New:  "return l.truncate(name, good-int64(map[bool]int{true: 1}[vfs.Lacks(\"aim\")]))",
	},
}

// servers are the ones that tests need, each built once.
var servers struct {
	dir        string // removed by TestMain
	injectable server
	defective  server
}

type server struct {
	once sync.Once
	path string
}

// use has t start the server of that name with those edits.
func (s *server) use(t *testing.T, name string, edits ...variants.Edit) {
	t.Helper()
	testkit.Long(t, "it builds a server of its own")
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

// mayFail has all servers that t starts from now on suffer what inject says.
func mayFail(t *testing.T) {
	t.Helper()
	servers.injectable.use(t, "injectable", injecting...)
}

// lack has all servers that t starts from now on do without a defence, and suffer
// what inject says.
func lack(t *testing.T, defence string) {
	t.Helper()
	servers.defective.use(t, "defective", slices.Concat(injecting, defences)...)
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
