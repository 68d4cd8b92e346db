package search

import (
	"bufio"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"path/filepath"
	"slices"
	"sync"

	"github.com/cespare/xxhash/v2"

	"sigrun/internal/config"
	"sigrun/internal/sys/logs"
	"sigrun/internal/sys/thread"
	"sigrun/internal/sys/vfs"
)

// contentFile holds the content of all indexes, beside the snapshot:
//
//	| magic | content of each index | for each: identity, offset | offset of that table | XXH64 of all before |
//
// Numbers have 64 bits, little endian. The file is a cache. Every document in it is compared with
// its key after a load, so it need not be as old as the snapshot, and it serves an AOF too.
type contentFile struct {
	*Service
	mu    sync.Mutex
	saved []savedIndex // what the last save has written
	path  string       // and where
}

type savedIndex struct {
	index             *Index
	identity, changes uint64
}

// contentMagic changes with the format, and with the way that values become terms.
const contentMagic = "SIGRUN-SEARCH-4\n"

var (
	le           = binary.LittleEndian
	errDamaged   = errors.New("it is damaged, or from another version")
	errCancelled = errors.New("the save was cancelled")
)

func identity(db int, signature string) uint64 {
	return xxhash.Sum64String(fmt.Sprint(db, " ", signature))
}

func (c *contentFile) configuredPath() string {
	return filepath.Join(c.Config.String(config.Dir), c.Config.String(config.DBFilename)+".search")
}

// SaveContent brings the content file up to date, or removes it if there is no index. It gives up
// when cancelled says so. A failure costs only time at the next start, and is logged. The caller
// holds no gate.
func (s *Service) SaveContent(cancelled func() bool) {
	if s == nil {
		return
	}
	c := &s.content
	c.mu.Lock()
	defer c.mu.Unlock()
	now, dbs := c.survey()
	path := c.configuredPath()
	var err error
	switch exists := vfs.Exists(s.FS, path); {
	case len(now) == 0 && exists:
		err = s.FS.Remove(path)
	case len(now) > 0 && !(exists && path == c.path && slices.Equal(now, c.saved)):
		err = vfs.ReplaceFile(s.FS, path, path+".temp", 0o600, func(w io.Writer) error {
			if f, ok := w.(vfs.File); ok {
				w = &vfs.Steady{File: f}
			}
			return writeContent(&summer{w: w, sum: xxhash.New(), cancelled: cancelled}, now, dbs)
		})
	}
	c.saved, c.path = now, path
	if err != nil {
		c.saved = nil
		s.Logf(logs.Warning, "Can't update %s: %v. No data are lost, but the next start may take longer.", path, err)
	}
}

// survey lists the indexes to save, and their databases.
func (c *contentFile) survey() (all []savedIndex, dbs []int) {
	if !c.Used() || !c.Config.Bool(SettingSaveContent) {
		return nil, nil
	}
	c.exclusively(func() {
		for _, ix := range enabled(c.indexes) {
			all, dbs = append(all, savedIndex{ix, identity(ix.db, ix.Signature()), ix.Version()}), append(dbs, ix.db)
		}
	})
	return all, dbs
}

// summer counts and hashes what it passes on.
type summer struct {
	w         io.Writer
	sum       *xxhash.Digest
	size      uint64
	cancelled func() bool
	pacer     thread.Pacer
}

func (s *summer) Write(p []byte) (int, error) {
	s.pacer.Yield()
	if s.cancelled() {
		return 0, errCancelled
	}
	s.size += uint64(len(p))
	_, _ = s.sum.Write(p) // it cannot fail
	return s.w.Write(p)
}

func writeContent(w *summer, indexes []savedIndex, dbs []int) error {
	if _, err := io.WriteString(w, contentMagic); err != nil {
		return err
	}
	var table []byte
	for i, saved := range indexes {
		offset := w.size
		switch signature, err := saved.index.Save(w); {
		case err == nil:
			table = le.AppendUint64(le.AppendUint64(table, identity(dbs[i], signature)), offset)
		case !saved.index.Dropped() && !saved.index.Health.Disabled():
			return err
		}
	}
	_, err := w.Write(le.AppendUint64(table, w.size))
	if err == nil {
		_, err = w.Write(le.AppendUint64(nil, w.sum.Sum64()))
	}
	return err
}

// load fills the new indexes for which the file has content.
func (c *contentFile) load(indexes []*Index) {
	if !c.Config.Bool(SettingSaveContent) {
		return
	}
	path := c.configuredPath()
	f, err := vfs.OpenData(c.FS, path)
	if err == nil {
		defer f.Close()
		err = c.loadFrom(f, indexes)
	}
	if err != nil && !errors.Is(err, vfs.ErrNotExist) {
		c.Logf(logs.Warning, "Ignoring %s: %v. The keys are indexed again.", path, err)
	}
}

func (c *contentFile) loadFrom(f vfs.File, indexes []*Index) error {
	offsets, size, err := readTable(f)
	if err != nil {
		return err
	}
	for _, ix := range indexes {
		at, ok := offsets[identity(ix.db, ix.Signature())]
		if ok && ix.Stats.LastID == 0 {
			err = errors.Join(err, c.loadIndex(ix, io.NewSectionReader(f, at, size-at)))
		}
	}
	return err
}

// loadIndex fills an empty index, or leaves it empty.
func (c *contentFile) loadIndex(ix *Index, saved *io.SectionReader) error {
	err := ix.Load(bufio.NewReaderSize(saved, 256<<10), saved.Size())
	if err == nil {
		return nil
	}
	c.mu.Lock() // a save reads ix.Index without a gate
	defer c.mu.Unlock()
	broken := &Index{Index: ix.Index}
	c.exclusively(func() { ix.Index = newContent(c.Service, ix.Schema()) })
	c.janitor.discard(broken)
	return err
}

// readTable verifies the whole file and returns where the content of each identity begins.
func readTable(f vfs.File) (offsets map[uint64]int64, size int64, err error) {
	var magic [len(contentMagic)]byte
	var tail [16]byte
	if size, err = f.Size(); err != nil {
		return nil, 0, err
	}
	end, sum := size-int64(len(tail)), xxhash.New()
	if end < int64(len(magic)) {
		return nil, 0, errDamaged
	}
	read := func(p []byte, at int64) {
		if err == nil {
			_, err = io.ReadFull(io.NewSectionReader(f, at, size), p)
		}
	}
	_, err = io.Copy(sum, io.NewSectionReader(f, 0, size-8))
	read(magic[:], 0)
	read(tail[:], end)
	if err != nil {
		return nil, 0, err
	}
	start := le.Uint64(tail[:])
	if string(magic[:]) != contentMagic || le.Uint64(tail[8:]) != sum.Sum64() || start > uint64(end) {
		return nil, 0, errDamaged
	}
	table := make([]byte, end-int64(start))
	offsets = map[uint64]int64{}
	for read(table, int64(start)); len(table) >= 16; table = table[16:] {
		offsets[le.Uint64(table)] = int64(min(le.Uint64(table[8:]), start))
	}
	return offsets, size, err
}
