package quorum

import (
	"bytes"
	"io"
	"strings"
	"syscall"
	"time"

	"sigrun/internal/sys/vfs"
	"sigrun/test/sim"
)

const logDir = "/quorum"

// disk is a machine's files, and what is wrong with them.
type disk struct {
	mem         *vfs.Mem
	changes     int // how many operations have changed it
	hangUntil   time.Duration
	slowUntil   time.Duration
	fullUntil   time.Duration
	timePerByte time.Duration // extra latency of a log write, per byte
	capacity    int64         // in bytes, unless 0; a new segment needs room within it
	// snapshotTime is what a snapshot takes after its cut, besides the usual.
	snapshotTime time.Duration
	// savingUntil is when a backup ends, which a snapshot has to wait for.
	savingUntil time.Duration
	// rescued is the content of quorum.RescueFile.
	rescued []byte
	// noDescriptors says that the log cannot open files within a step.
	noDescriptors bool
	// copiesOnWrite says that even bytes that replace others need room.
	copiesOnWrite bool
	// damaged says that it may have damage that no process has dealt with.
	damaged bool

	strikeAt int    // before that change,
	strike   func() // this happens, unless it is nil
}

// strikeIn calls strike after so many more changes, before the next.
func (d *disk) strikeIn(changes int, strike func()) { d.strikeAt, d.strike = d.changes+changes, strike }

// diskView implements vfs.FS. It is the disk as one process sees it.
type diskView struct {
	vfs.FS
	p *process
}

func newDiskView(p *process) *diskView {
	v := &diskView{p: p}
	v.FS = vfs.NewFaulty(p.m.disk.mem, v.inject)
	return v
}

func (v *diskView) full() bool { return v.p.g.w.Now() < v.p.m.disk.fullUntil }

func (v *diskView) Available(string) int64 {
	if v.full() {
		return 0
	}
	if d := &v.p.m.disk; d.capacity != 0 {
		return d.capacity - d.used()
	}
	return vfs.Unlimited
}

// used is the size of the log's files, in bytes.
func (d *disk) used() (sum int64) {
	for _, file := range must(d.mem.List(logDir)) {
		sum += file.Size()
	}
	return sum
}

func (v *diskView) inject(op vfs.Op) vfs.Fault {
	d := &v.p.m.disk
	if v.p.dead || !op.Mutates() {
		return vfs.Fault{}
	}
	if strike := d.strike; strike != nil && d.changes >= d.strikeAt {
		d.strike = nil
		v.p.g.reached["crash amid file operations"]++
		strike()
	}
	d.changes++
	allocates := op.Kind == vfs.OpWrite || op.Kind == vfs.OpOpen
	if v.full() && allocates && (d.copiesOnWrite || strings.HasSuffix(op.Path, ".tmp")) {
		return vfs.Fault{Err: syscall.ENOSPC, Short: v.p.g.w.Intn(max(op.Size, 1))}
	}
	return vfs.Fault{}
}

// readFS is the disk as the steps of a process read it.
func (v *diskView) readFS() vfs.FS {
	return vfs.NewFaulty(v, func(op vfs.Op) (f vfs.Fault) {
		if op.Kind == vfs.OpOpen && v.p.m.disk.noDescriptors {
			f.Err = syscall.EMFILE
		}
		return f
	})
}

// damage flips a bit in one of the log's files, cuts it, or removes it. Half of the time that is the newest segment.
func (d *disk) damage(w *sim.World) (what string) {
	segments := must(vfs.Glob(d.mem, logDir+"/segment-*"))
	all := append(must(vfs.Glob(d.mem, logDir+"/snapshot-*")), logDir+"/mark")
	path := sim.Pick(w, segments[len(segments)-1], sim.Pick(w, append(all, segments...)...))
	what = sim.Pick(w, "bit flipped", "bit flipped", "file cut", "file removed")
	d.harm(w, path, what)
	return what
}

// harm does one of the kinds of damage to a file.
func (d *disk) harm(w *sim.World, path, what string) {
	content := must(vfs.ReadFile(d.mem, path))
	used := len(bytes.TrimRight(content, "\x00"))
	at := int64(used - 1 - w.Intn(used)>>sim.Pick(w, 0, 2, 4, 6))
	f := must(d.mem.OpenFile(path, vfs.Write, 0))
	switch what {
	case "bit flipped":
		must(f.Seek(at, io.SeekStart))
		must(f.Write([]byte{content[at] ^ 1<<w.Intn(8)}))
	case "file cut":
		check(f.Truncate(at))
	default:
		check(d.mem.Remove(path))
		check(d.mem.SyncDir(logDir))
	}
	check(f.Sync())
	w.Logf("=== damage to %s at %d", path, at)
	d.damaged = true
}

func must[T any](v T, err error) T {
	check(err)
	return v
}

func check(err error) {
	if err != nil {
		panic(err)
	}
}
