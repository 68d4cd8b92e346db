package wal

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"sync"
	"sync/atomic"

	"sigrun/internal/sys/vfs"
)

const (
	slotSize     = signatureSize + 3*8 + crcSize
	slotDistance = 4096 // so that the slots share no sector
	markSize     = slotDistance + slotSize
)

// extent is the part of a log that is known to be durable. The zero value stands for no log.
type extent struct {
	first, last uint64 // segment numbers, inclusive
	offset      int64  // the end offset in the last segment
}

func (e extent) after(other extent) bool {
	return cmp.Or(cmp.Compare(e.last, other.last), cmp.Compare(e.offset, other.offset),
		cmp.Compare(e.first, other.first)) > 0
}

func appendSlot(b []byte, e extent) []byte {
	start := len(b)
	b = appendSignature(b, markMagic)
	b = appendUint64s(b, e.first, e.last, uint64(e.offset))
	return appendChecksum(b, start)
}

// readMark returns the later extent in the mark's file, and the offset of its slot.
func readMark(dir directory) (latest extent, slot int64, err error) {
	b, err := dir.read(markName, nil)
	if err != nil {
		return extent{}, 0, err
	}
	if err := checkSignature(b, markMagic, dir.path(markName), 0); err != nil && !isDamage(err) {
		return extent{}, 0, err
	}
	if len(b) != markSize {
		return extent{}, 0, dir.damage(markName, int64(min(len(b), markSize)), "the file has the wrong size")
	}
	found := false
	for _, at := range []int64{0, slotDistance} {
		if !endsWithChecksum(b[at : at+slotSize]) {
			continue
		}
		if err := checkSignature(b[at:], markMagic, dir.path(markName), at); err != nil {
			return extent{}, 0, err
		}
		d := decoder(b[at+signatureSize:])
		e := extent{first: d.uint64(), last: d.uint64(), offset: d.int64()}
		if !found || e.after(latest) {
			latest, slot, found = e, at, true
		}
	}
	if !found {
		return extent{}, 0, dir.damage(markName, 0, "both slots are bad")
	}
	return latest, slot, nil
}

// mark maintains the file that records how far the log is durable, which distinguishes a torn write from corruption.
// One of the file's two slots always holds a synced extent and is not written, so a power cut cannot corrupt both.
type mark struct {
	dirty    atomic.Bool // m.wanted has not been synced yet
	full     atomic.Bool // the last write found the disk full
	unlinked atomic.Bool // the last checkLinked found the file removed or replaced

	syncMu sync.Mutex // held during a sync; taken before linkMu and mu
	linkMu sync.Mutex // held during checkLinked, which must not wait for a sync; taken before mu

	mu                      sync.Mutex
	file                    vfs.File     // nil without a log
	opened                  vfs.FileInfo // the file's identity when it was opened
	slot                    int64        // the offset of the slot that may be written
	wanted, written, synced extent
	syncing                 bool // a sync is running, so neither slot may be written
	buf                     [slotSize]byte
}

// create makes the file, for a log that has no segment yet.
func (m *mark) create(dir directory) error {
	const temp = markName + tempSuffix
	if err := dir.syncParents(); err != nil {
		return err
	}
	b := make([]byte, markSize)
	appendSlot(b[:0], extent{})
	appendSlot(b[:slotDistance], extent{})
	if err := dir.write(temp, vfs.MakeNew|vfs.Trunc, func(w io.Writer) error { return writeAll(w, b) }); err != nil {
		return err
	}
	if err := dir.publish(temp, markName); err != nil {
		dir.discard(temp)
		return err
	}
	return m.open(dir, extent{}, 0)
}

// open takes over the file, whose latest extent is e, in the given slot.
func (m *mark) open(dir directory, e extent, slot int64) error {
	f, err := dir.open(markName, vfs.Write)
	if err != nil {
		return err
	}
	if err := f.Sync(); err != nil { // e may be only in the page cache
		return errors.Join(err, f.Close())
	}
	opened, err := dir.fs.Stat(dir.path(markName))
	if err != nil {
		return errors.Join(err, f.Close())
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	m.file, m.opened, m.slot = f, opened, slotDistance-slot
	m.wanted, m.written, m.synced = e, e, e
	return nil
}

func (m *mark) isOpen() bool { return m.openFile() != nil }

// openFile describes the file as it was when it was opened. It is nil without a log.
func (m *mark) openFile() vfs.FileInfo {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.opened
}

// checkLinked returns an ErrNoSpace if the file is open, but no longer in dir. A copy in its place does not count,
// because the log would go on writing to the files that it has open.
func (m *mark) checkLinked(dir directory) error {
	m.linkMu.Lock() // blocks close, so that the log's own move of the file is not taken for a removal
	defer m.linkMu.Unlock()
	opened := m.openFile()
	if opened == nil {
		return nil
	}
	named, err := dir.fs.Stat(dir.path(markName))
	replaced := err == nil && !vfs.SameFile(opened, named)
	gone := replaced || errors.Is(err, vfs.ErrNotExist)
	m.unlinked.Store(gone)
	if gone {
		return fmt.Errorf("%w: %s has been removed or replaced", ErrNoSpace, dir.path(markName))
	}
	return nil
}

// stuck reports whether a full disk is blocking an update of the mark file.
func (m *mark) stuck() bool { return m.full.Load() && m.dirty.Load() }

// move writes e without syncing it, and without waiting for a sync. If the disk is full, sync tries again.
func (m *mark) move(e extent) error {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.wanted = e
	return ignoreNoSpace(m.write())
}

// write brings the free slot up to date, unless a sync is running. REQUIRES: m.mu.
func (m *mark) write() error {
	m.dirty.Store(m.wanted != m.synced)
	if m.syncing || m.wanted == m.written {
		return nil
	}
	err := writeAt(m.file, appendSlot(m.buf[:0], m.wanted), m.slot)
	m.full.Store(vfs.IsNoSpace(err))
	if err != nil {
		m.written = extent{} // the slot may be torn
		return retryable(err)
	}
	m.written = m.wanted
	return nil
}

// sync makes the extent of the last move durable.
func (m *mark) sync() error {
	m.syncMu.Lock()
	defer m.syncMu.Unlock()
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.file == nil || m.wanted == m.synced {
		return nil
	}
	if err := m.write(); err != nil {
		return err
	}
	if err := m.syncUnlocked(); err != nil {
		return err
	}
	m.synced, m.slot = m.written, slotDistance-m.slot
	return ignoreNoSpace(m.write()) // m.wanted may have advanced during the sync
}

// syncUnlocked syncs the file, and releases m.mu for that time. REQUIRES: m.syncMu, m.mu.
func (m *mark) syncUnlocked() error {
	m.syncing = true
	m.mu.Unlock()
	defer func() {
		m.mu.Lock()
		m.syncing = false
	}()
	return m.file.Sync()
}

func (m *mark) close() error {
	m.syncMu.Lock()
	defer m.syncMu.Unlock()
	m.linkMu.Lock()
	defer m.linkMu.Unlock()
	m.mu.Lock()
	defer m.mu.Unlock()
	f := m.file
	if f == nil {
		return nil
	}
	m.file, m.opened = nil, nil
	m.dirty.Store(false)
	m.unlinked.Store(false)
	return f.Close()
}
