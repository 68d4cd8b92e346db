package variants

import _ "embed"

var (
	//go:embed testdata/inject.go
	injectSource string
	//go:embed testdata/lacks.go
	lacksSource string
)

// FileFaults lets the environment make calls to the file system fail or wait, by the place that they come from.
// testdata/inject.go describes the variables.
var FileFaults = []Edit{
	{File: "internal/sys/vfs/injected.go", New: injectSource},
	{
		File: "internal/sys/vfs/os.go",
		Old:  "func OS(dir string) FS { return osFS{dir: dir} }",
		New:  "func OS(dir string) FS { return injecting(osFS{dir: dir}) }",
	},
}

// Defences lets SIGRUN_LACKS name one defence of the data, which the server then does without.
var Defences = []Edit{
	{File: "internal/sys/vfs/lacks.go", New: lacksSource},

	// sync: the bytes of a file are made durable.
	{
		File: "internal/sys/vfs/os_linux.go",
		Old:  "func syncData(f *os.File) error {\n",
		New: `func syncData(f *os.File) error {
			if Lacks("sync") { return nil }
		`,
	},
	// AOF sync: the AOF is made durable.
	{
		File: "internal/storage/aof/sync.go",
		Old:  "\terr := f.Sync()\n",
		New: `var err error
			if !vfs.Lacks("AOF sync") { err = f.Sync() }
		`,
	},
	// folder sync: the name of a file is made durable.
	{
		File: "internal/sys/vfs/os.go",
		Old:  "func (o osFS) SyncDir(dir string) error { return syncDir(o.resolve(dir)) }",
		New: `func (o osFS) SyncDir(dir string) error {
			if Lacks("folder sync") { return nil }
			return syncDir(o.resolve(dir))
		}`,
	},
	// tidying: a failed replacement removes its temporary file.
	{
		File: "internal/sys/vfs/replace.go",
		Old:  "_ = fsys.Remove(temp)\n",
		New:  "if !Lacks(\"tidying\") { _ = fsys.Remove(temp) }\n",
	},
	// replacing: a new file is written beside the old one, and then renamed.
	{
		File: "internal/sys/vfs/replace.go",
		Old:  "return ReplaceFile(fsys, path, tempName(path), perm,",
		New: `temp := tempName(path)
			if Lacks("replacing") { temp = path }
			return ReplaceFile(fsys, path, temp, perm,`,
	},
	// exit: after a failed write the server ends, if every reply promises durability.
	{
		File: "internal/storage/aof/writer.go",
		Old:  "if w.dead.CompareAndSwap(false, true) && w.Fatal != nil {",
		New:  `if !vfs.Lacks("exit") && w.dead.CompareAndSwap(false, true) && w.Fatal != nil {`,
	},
	// flush: a reply leaves only after its write has reached the file.
	{
		File: "internal/storage/aof/writer.go",
		Old:  "func (w *Writer) Flush(upTo uint64) bool {\n",
		New: `func (w *Writer) Flush(upTo uint64) bool {
			if vfs.Lacks("flush") && upTo > 0 { w.kick.commit(); return true }
		`,
	},
	// patience: nobody waits for a sync that is under way.
	{
		File: "internal/storage/aof/writer.go",
		Old:  "func (w *Writer) push() {\n",
		New: `func (w *Writer) push() {
			if vfs.Lacks("patience") { w.syncMu.Lock(); defer w.syncMu.Unlock() }
		`,
	},
	// write errors: a failed write does not pass for a good one.
	{
		File: "internal/storage/aof/output.go",
		Old:  "\tclear(o.views)\n\tif err != nil {\n",
		New:  "\tclear(o.views)\n\tif err != nil && !vfs.Lacks(\"write errors\") {\n",
	},
	// sync errors: neither does a failed sync.
	{
		File: "internal/storage/aof/sync.go",
		Old:  "\tif err != nil {\n\t\tw.syncFailed(err)\n",
		New:  "\tif err != nil && !vfs.Lacks(\"sync errors\") {\n\t\tw.syncFailed(err)\n",
	},
	// aim: the repair of a damaged AOF cuts off only what cannot be read.
	{
		File: "internal/storage/aof/load.go",
		Old:  "return l.truncate(name, good)",
		New: `if vfs.Lacks("aim") { good-- }
			return l.truncate(name, good)`,
	},
}

// Functions on the way to the file system, as FileFaults names places.
const (
	AppendToAOF = "internal/storage/aof.(*segment).append"
	SyncAOF     = "internal/storage/aof.(*Writer).syncCurrent"
	OpenRewrite = "internal/storage/aof.(*Rewrite).open"
)
