package container

import (
	"fmt"
	"path/filepath"
	"slices"
	"sync"
	"time"

	"sigrun/internal/testkit"
	"sigrun/test/harness"
	"sigrun/test/robustness/disks"
)

// withAOF turns the AOF on, and leaves its rewrites to the cell.
var withAOF = []string{"appendonly yes", "auto-aof-rewrite-percentage 0"}

// saving is a way to write all data to a file in the background.
type saving struct {
	command string
	status  string // the field of INFO
	files   string // a pattern, whose last match is the new RDB file
}

var (
	bgSave    = saving{"BGSAVE", "rdb_last_bgsave_status", "dump.rdb"}
	bgRewrite = saving{"BGREWRITEAOF", "aof_last_bgrewrite_status", "appendonlydir/*.base.rdb"}
)

// save is a saving that has begun.
type save struct {
	saving
	s    *server
	keys int
}

func (s *server) begin(how saving) save {
	keys := s.count()
	s.Do(how.command)
	return save{how, s, keys}
}

// await overwrites values until the save has ended, and reports whether it has succeeded.
func (v save) await() bool {
	v.s.overwriteUntil("the end of "+v.command, func() bool { return !v.s.isSaving() })
	return v.s.Field(v.status) == "ok"
}

func (s *server) isSaving() bool {
	info := s.Info("persistence")
	states := []string{info["rdb_bgsave_in_progress"], info["aof_rewrite_in_progress"], info["aof_rewrite_scheduled"]}
	return slices.Contains(states, "1")
}

// finish expects a complete file.
func (v save) finish() {
	if !v.await() {
		v.s.tr.Fatalf("%s has failed", v.command)
	}
	v.expectFile()
}

// finishOrAbort also accepts that the server has given up, as a last resort.
func (v save) finishOrAbort() {
	if v.await() {
		v.expectFile()
	} else {
		v.s.noteDrops("snapshots", 1)
	}
}

func (v save) expectFile() {
	tr, dir := v.s.tr, v.s.Run("CONFIG GET dir").Elems[1].Text
	files, _ := filepath.Glob(filepath.Join(dir, v.files)) // the pattern is valid
	if len(files) == 0 {
		tr.Fatalf("%s has left no file %s", v.command, v.files)
	}
	check := harness.StartTool(tr, nil, testkit.SigrunBinary(tr), "check-rdb", files[len(files)-1])
	check.ExpectExit(0, fmt.Sprintf(" %d keys read", v.keys))
}

func snapshot(tr *trial) { tr.start().fill().begin(bgSave).finish() }
func rewrite(tr *trial)  { tr.start(withAOF...).fill().begin(bgRewrite).finish() }

// tier saves three times as much data as the container can hold.
func tier(tr *trial) {
	s := tr.start("tier-dir tier")
	s.add(3*tr.limit, valueSize)
	s.settle()
	s.begin(bgSave).finish()
}

// stalledDisk freezes the disk under a snapshot, for five seconds' worth of writes.
func stalledDisk(tr *trial) {
	disk := disks.NewIn(tr, tr.TempDir(), int64(2*tr.limit))
	s := tr.start("dir " + testkit.Quote(disk.Path)).fill()
	v := s.begin(bgSave)
	disk.Freeze()
	thaw := sync.OnceFunc(disk.Thaw)
	defer thaw() // a server cannot be killed while it waits for a frozen disk

	// The server may make the writer wait for the disk, so the end of the stall cannot depend on the writer alone.
	time.AfterFunc(10*time.Second, thaw)
	if !s.isSaving() {
		tr.Fatal("the snapshot has ended before the disk froze")
	}
	s.overwrite(5 * rate)
	thaw()
	v.finishOrAbort()
}

// bulkWriter overwrites as fast as the server reads, during a snapshot and with an AOF. It never waits for a reply.
func bulkWriter(tr *trial) {
	const depth = mb / valueSize
	s := tr.start(withAOF...).fill()
	c, batches := s.connect(), repeat(2*tr.limit/mb, func() [][]string { return repeat(depth, s.overwriteAny) })
	write := func() {
		for _, batch := range batches {
			if c.TrySend(batch...) != nil {
				return // the reader reports it
			}
		}
	}
	read := func() {
		defer c.Close()
		for i := range len(batches) * depth {
			if reply, err := c.Receive(); !reply.IsOK() {
				tr.Errorf("write %d of the bulk writer got %q, %v", i, reply.Raw, err)
				return
			}
		}
	}

	v := s.begin(bgSave)
	s.overwriteUntil("the bulk writer", tr.beside(write, read))
	v.finish()
}
