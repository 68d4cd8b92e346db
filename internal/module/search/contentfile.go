package search

import (
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"path/filepath"
	"slices"
	"sync"

	"github.com/cespare/xxhash/v2"

	"sigrun/internal/config"
	"sigrun/internal/memory"
	"sigrun/internal/module/search/index"
	"sigrun/internal/storage/keyspace"
	"sigrun/internal/sys/logs"
	"sigrun/internal/sys/thread"
	"sigrun/internal/sys/vfs"
)

// contentFile holds the content of all indexes, beside the snapshot:
//
//	| magic | content of each index | for each: identity, offset | offset of that table | XXH64 of all before |
//
// Numbers have 64 bits, little endian. The file is a cache. Every document in it is compared with its key after a load,
// so the file may be older or newer than the snapshot, and works with an AOF too.
type contentFile struct {
	service *Service
	mu      sync.Mutex
	saved   []savedIndex // what the last save has written
	path    string       // the file that the last save wrote to
}

type savedIndex struct {
	index             *Index
	db                int
	identity, version uint64
}

// contentMagic changes with the format, and with the way that values become terms.
const contentMagic = "SIGRUN-SEARCH-7\n"

var (
	le           = binary.LittleEndian
	errDamaged   = errors.New("it is damaged, or from another version")
	errNoRoom    = errors.New("it does not fit into the memory limit")
	errCancelled = errors.New("the save was cancelled")
)

// identity tells which index some saved content belongs to.
func identity(db int, signature string) uint64 {
	return xxhash.Sum64String(fmt.Sprint(db, " ", signature))
}

func (c *contentFile) configuredPath() string {
	settings := c.service.Config
	return filepath.Join(settings.String(config.Dir), settings.String(config.DBFilename)+".search")
}

// save brings the file up to date, or removes it if there is no index. It gives up when cancelled says so. A failure
// costs only time at the next start, and is logged. The caller holds no worker lock.
func (c *contentFile) save(cancelled func() bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	s, path := c.service, c.configuredPath()
	current := c.indexesToSave()
	exists := vfs.Exists(s.FS, path)
	upToDate := exists && path == c.path && slices.Equal(current, c.saved)

	var err error
	switch {
	case len(current) == 0 && exists:
		err = s.FS.Remove(path)
	case len(current) > 0 && !upToDate:
		err = vfs.ReplaceFile(s.FS, path, path+".temp", 0o600, func(w io.Writer) error {
			if f, ok := w.(vfs.File); ok {
				w = &vfs.WritebackFile{File: f}
			}
			return writeContent(&checksumWriter{w: w, sum: xxhash.New(), cancelled: cancelled}, current)
		})
	}
	c.saved, c.path = current, path
	if err != nil {
		c.saved = nil
		s.Logf(logs.Warning, "Can't update %s: %v. No data is lost, but the next start may take longer.", path, err)
	}
}

func (c *contentFile) indexesToSave() (all []savedIndex) {
	s := c.service
	if !s.Used() || !s.Config.Bool(SettingSaveContent) {
		return nil
	}
	s.Keyspace.WithTxn(func(*keyspace.Txn) {
		for _, ix := range enabled(s.Catalog.indexes) {
			ix.RLock()
			all = append(all, savedIndex{ix, ix.db, identity(ix.db, ix.Signature()), ix.Version()})
			ix.RUnlock()
		}
	})
	return all
}

// checksumWriter counts and hashes what it passes on.
type checksumWriter struct {
	w         io.Writer
	sum       *xxhash.Digest
	size      uint64
	cancelled func() bool
	pacer     thread.Pacer
}

func (s *checksumWriter) Write(p []byte) (int, error) {
	s.pacer.Yield()
	if s.cancelled() {
		return 0, errCancelled
	}
	s.size += uint64(len(p))
	_, _ = s.sum.Write(p) // hashing cannot fail
	return s.w.Write(p)
}

func writeContent(w *checksumWriter, indexes []savedIndex) error {
	if _, err := io.WriteString(w, contentMagic); err != nil {
		return err
	}
	var table []byte
	for _, saved := range indexes {
		offset := w.size
		switch signature, err := saved.index.Save(w); {
		case err == nil:
			table = le.AppendUint64(table, identity(saved.db, signature))
			table = le.AppendUint64(table, offset)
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
	if !c.service.Config.Bool(SettingSaveContent) {
		return
	}
	path := c.configuredPath()
	f, err := vfs.OpenData(c.service.FS, path)
	if err == nil {
		defer f.Close()
		err = c.loadFrom(f, indexes)
	}
	if err != nil && !errors.Is(err, vfs.ErrNotExist) {
		c.service.Logf(logs.Warning, "Ignoring %s: %v. Rebuilding the search indexes from the keys.", path, err)
	}
}

func (c *contentFile) loadFrom(f vfs.File, indexes []*Index) error {
	offsets, size, err := readTable(f)
	if err != nil {
		return err
	}
	loaded := map[*Index]*index.Index{}
	for _, ix := range indexes {
		at, ok := offsets[identity(ix.db, ix.Signature())]
		if !ok || ix.Stats.LastID != 0 {
			continue
		}
		if content, failure := c.read(ix, io.NewSectionReader(f, at, size-at)); failure != nil {
			err = errors.Join(err, failure)
		} else {
			loaded[ix] = content
		}
	}
	if len(loaded) > 0 {
		c.install(loaded)
	}
	return err
}

// read returns saved content, and makes room for it piece by piece: the size of the file says little about the memory
// that it takes. Making room needs a worker lock, so nobody else may know the content and wait for its lock meanwhile.
func (c *contentFile) read(ix *Index, saved *io.SectionReader) (*index.Index, error) {
	s, def := c.service, ix.Schema()
	workerLock := s.Keyspace.NewWorkerLock()
	defer s.Keyspace.DropWorkerLock(workerLock)
	t := s.Keyspace.NewTxn(workerLock, nil)

	t.Select(ix.db)
	content := s.newContent(def, ix.account)
	err := content.Load(saved, saved.Size(), func(need int64) error {
		workerLock.Lock()
		t.MakeRoom(memory.Loader, need)
		workerLock.Unlock()
		if !s.FitsLoad(need) {
			return errNoRoom
		}
		return nil
	})
	if err == nil {
		return content, nil
	}
	broken := s.wrap(content)
	for !broken.freeSlice() { // the rebuild needs this memory at once
	}
	return nil, err
}

// install gives empty indexes their loaded content.
func (c *contentFile) install(loaded map[*Index]*index.Index) {
	c.mu.Lock() // a save reads ix.Index without a worker lock
	defer c.mu.Unlock()
	s := c.service
	s.Keyspace.StopTheWorld(func(*keyspace.Txn) {
		for ix, content := range loaded {
			s.background.discard(s.wrap(ix.Index))
			ix.Index = content
			s.Catalog.list(ix)
		}
	})
}

const (
	wordBytes    = 8
	entryBytes   = 2 * wordBytes // an identity and an offset
	trailerBytes = 2 * wordBytes // the offset of the table and the checksum
)

// readTable verifies the whole file and returns where the content of each identity begins.
func readTable(f vfs.File) (offsets map[uint64]int64, size int64, err error) {
	if size, err = f.Size(); err != nil {
		return nil, 0, err
	}
	tableEnd := size - trailerBytes
	if tableEnd < int64(len(contentMagic)) {
		return nil, 0, errDamaged
	}
	read := func(p []byte, at int64) {
		if err == nil {
			_, err = io.ReadFull(io.NewSectionReader(f, at, size), p)
		}
	}

	var magic [len(contentMagic)]byte
	var trailer [trailerBytes]byte
	sum := xxhash.New()
	_, err = io.Copy(sum, io.NewSectionReader(f, 0, size-wordBytes))
	read(magic[:], 0)
	read(trailer[:], tableEnd)
	if err != nil {
		return nil, 0, err
	}
	tableStart, checksum := le.Uint64(trailer[:]), le.Uint64(trailer[wordBytes:])
	if string(magic[:]) != contentMagic || checksum != sum.Sum64() || tableStart > uint64(tableEnd) {
		return nil, 0, errDamaged
	}

	table := make([]byte, tableEnd-int64(tableStart))
	read(table, int64(tableStart))
	offsets = map[uint64]int64{}
	for ; len(table) >= entryBytes; table = table[entryBytes:] {
		identity, offset := le.Uint64(table), le.Uint64(table[wordBytes:])
		offsets[identity] = int64(min(offset, tableStart))
	}
	return offsets, size, err
}
