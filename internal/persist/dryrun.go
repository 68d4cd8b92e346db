package persist

import (
	"io"
	"slices"

	"sigrun/internal/command"
	"sigrun/internal/storage/aof"
	"sigrun/internal/storage/keyspace"
	"sigrun/internal/sys/vfs"
)

// DryRun loads the files of an AOF into a scratch server, to find the errors that a real startup would hit. It has to
// execute the commands, because many parse their options only if their key exists.
type DryRun struct {
	// Partial says that the data outgrew the limit, so that some commands ran without their keys.
	Partial bool

	m     *Manager
	limit int64
}

// NewDryRun returns a dry run that keeps about limit bytes of data at most. m has not been
// opened, and is of no other use afterwards.
func NewDryRun(m *Manager, limit int64) *DryRun {
	m.Modules.IgnoreChanges() // never resumed: no command needs the content of an index
	return &DryRun{m: m, limit: limit}
}

// Load replays the named file in cfg's directory on top of the files from earlier calls. The first preamble bytes of
// the file must be a valid RDB. Skipped index definitions count as failures. Load changes no file.
func (r *DryRun) Load(cfg aof.Config, name string, preamble int64) (aof.Failures, error) {
	o := r.m.loader.aofOptions(cfg, aof.Tolerance{SkipUnknown: true})
	o.Apply, o.Queue, o.Flush = r.apply, nil, nil
	o.LoadRDB = func(f vfs.File, _ string) (int64, error) {
		r.loadRDB(f, preamble)
		return preamble, nil
	}
	leftOutBefore := r.m.Modules.LeftOut()
	loaded, err := aof.Load(&aof.Manifest{Base: &aof.File{Name: name, Seq: 1, Type: aof.Base}}, o)
	loaded.Failures.Count += r.m.Modules.LeftOut() - leftOutBefore
	return loaded.Failures, err
}

// rdbGrowth is the estimated ratio of an RDB's size in memory to its size on disk.
const rdbGrowth = 4

// loadRDB loads the RDB in the first size bytes of f. If that would exceed the memory limit, it sets Partial instead.
func (r *DryRun) loadRDB(f vfs.File, size int64) {
	need := max(rdbGrowth*size, parseHead(io.NewSectionReader(f, 0, size), r.m.rdbRules()).usedMem)
	if need > r.limit {
		r.Partial = true
		return
	}
	_, err := r.m.loader.read(f, fileSize(f), true, false)
	if err != nil { // the RDB needs other settings, such as cluster mode
		r.Partial = true
	}
}

// skippedInDryRun lists the commands that a dry run skips, because they may run forever or contact other servers.
var skippedInDryRun = []string{"eval", "evalsha", "fcall", "migrate"}

func (r *DryRun) apply(args [][]byte) error {
	spec, err := command.Resolve(r.m.Commands.LookupReplayed(args[0]), args)
	if err == nil && slices.Contains(skippedInDryRun, spec.Name) {
		return nil
	}
	if r.m.Keyspace.Space().InUse() > r.limit {
		r.Partial = true
		r.m.Keyspace.StopTheWorld(func(t *keyspace.Txn) { t.Global().Flush(-1, false) })
	}
	return r.m.loader.replay(args)
}
