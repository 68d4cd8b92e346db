package wal

import (
	"bufio"
	"errors"
	"io"

	"sigrun/internal/sys/vfs"
)

// scrubBufferSize is how many bytes Scrub reads at once.
const scrubBufferSize = 32 << 10

// Scrubber checks the files of an open log, a little at a time. Any one goroutine may use it.
type Scrubber struct {
	Log  *Log
	pass *scrubPass // the pass in progress, or nil
}

// Scrub checks about the next budget bytes, bypassing the page cache. Repeated calls go through the segments, the
// snapshot and the mark, and then begin again. An error says that a file of the log is damaged or cannot be read, so
// that the log needs a Repair.
func (s *Scrubber) Scrub(budget int64) error {
	if !s.pass.isCurrent() {
		s.pass = s.newPass()
	}
	pass := s.pass
	if pass == nil {
		return nil
	}
	pass.budget = budget
	err := pass.advance()
	if err == nil {
		return nil
	}
	s.pass = nil
	isExplained := IsTransient(err) || !pass.isCurrent() || s.Log.mark.checkLinked(s.Log.dir) != nil
	if isExplained {
		return nil
	}
	return err
}

// scrubPass checks the files that a log had when the pass began. It keeps no file open between two calls, because a
// pass can take hours, and the log may delete the file meanwhile.
type scrubPass struct {
	log      *Log
	contents *contents
	budget   int64 // bytes still to check in this Scrub call
	done     bool

	at          cursor // the next record; the offset is 0 at the start of a segment
	lastSegment uint64

	snapshot       snapshotRef
	snapshotOffset int64
	snapshotCRC    uint32 // checksum of the bytes before snapshotOffset
}

// newPass returns nil if there is no log, or if its damage is known already.
func (s *Scrubber) newPass() *scrubPass {
	l := s.Log
	l.mu.Lock()
	defer l.mu.Unlock()
	c := l.contents
	if c.firstSegment == 0 || c.isDamaged() {
		return nil
	}
	return &scrubPass{
		log: l, contents: c, at: cursor{segment: c.firstSegment}, lastSegment: c.lastSegment(), snapshot: c.snapshot,
	}
}

// isCurrent reports whether the pass has more to do, in a log that has not been replaced. It works on nil.
func (p *scrubPass) isCurrent() bool {
	if p == nil || p.done {
		return false
	}
	p.log.mu.Lock()
	defer p.log.mu.Unlock()
	return p.contents == p.log.contents
}

func (p *scrubPass) advance() error {
	for p.at.segment <= p.lastSegment && p.budget > 0 {
		if err := p.checkSegment(); err != nil {
			return err
		}
	}
	if p.budget <= 0 {
		return nil
	}
	finished, err := p.checkSnapshot()
	if err != nil || !finished {
		return err
	}
	err = p.log.mark.check(p.log.readDir)
	p.done = err == nil
	return err
}

// segmentEnd returns where the records of the present segment end, or false if the log no longer has that segment.
func (p *scrubPass) segmentEnd() (int64, bool) {
	p.log.mu.Lock()
	defer p.log.mu.Unlock()
	c := p.contents
	if p.at.segment < c.firstSegment {
		return 0, false
	}
	return c.ends[p.at.segment-c.firstSegment], true
}

// checkSegment verifies the current segment, until its end or until p.budget is used up.
func (p *scrubPass) checkSegment() error {
	end, isNeeded := p.segmentEnd()
	var err error
	if isNeeded {
		err = p.checkRecords(end)
		_, isNeeded = p.segmentEnd()
	}
	if isNeeded && (err != nil || p.at.offset < end) {
		return err
	}
	p.at = cursor{segment: p.at.segment + 1}
	return nil
}

// checkRecords checks at least one record, even in a segment that has only its header.
func (p *scrubPass) checkRecords(end int64) error {
	name := segmentFiles.name(p.at.segment)
	f, err := p.log.readDir.open(name, vfs.Read)
	if err != nil {
		return err
	}
	defer f.Close()
	vfs.DropCache(f, p.at.offset, p.budget)
	const toTheEnd = 1 << 62
	r := bufio.NewReaderSize(io.NewSectionReader(f, p.at.offset, toTheEnd), scrubBufferSize)
	if p.at.offset == 0 {
		err = p.checkSignature(r, f.Name())
	}
	for more := err == nil; more; more = err == nil && p.at.offset < end && p.budget > 0 {
		err = p.checkRecord(r)
	}
	if errors.Is(err, errBadRecord) || errors.Is(err, io.EOF) {
		return p.log.dir.damage(name, p.at.offset, errBadRecord.Error())
	}
	return err
}

func (p *scrubPass) checkSignature(r *bufio.Reader, path string) error {
	signature, err := take(r, signatureSize)
	if err != nil {
		return err
	}
	p.at.offset, p.at.crc = signatureSize, segmentSeed(p.at.segment)
	return checkSignature(signature, segmentMagic, path, 0)
}

var errBadRecord = errors.New("bad record")

// checkRecord compares the checksum of the next record, without holding all of the record in memory.
func (p *scrubPass) checkRecord(r *bufio.Reader) error {
	frame, err := take(r, frameSize)
	if err != nil {
		return err
	}
	want, bodySize := record(frame).crc(), int64(le.Uint32(frame[crcSize:]))
	crc := checksum(p.at.crc, frame[crcSize:])
	for left := bodySize; left > 0; left -= scrubBufferSize {
		part, err := take(r, int(min(left, scrubBufferSize)))
		if err != nil {
			return err
		}
		crc = checksum(crc, part)
	}
	if crc != want {
		return errBadRecord
	}
	p.at.offset += frameSize + bodySize
	p.at.crc = crc
	p.budget -= frameSize + bodySize
	return nil
}

// take returns the next n bytes of r, which are valid until the next read.
func take(r *bufio.Reader, n int) ([]byte, error) {
	b, err := r.Peek(n)
	if err == nil {
		_, err = r.Discard(n)
	}
	return b, err
}

// checkSnapshot verifies the snapshot, until its end or until p.budget is used up. A snapshot that has been replaced
// counts as finished, because its successor was verified when it was written.
func (p *scrubPass) checkSnapshot() (finished bool, err error) {
	if p.snapshot.index == 0 {
		return true, nil
	}
	finished, err = p.readSnapshot()
	if present, _ := p.log.presentSnapshot(); present != p.snapshot {
		return true, nil
	}
	return finished, err
}

func (p *scrubPass) readSnapshot() (finished bool, err error) {
	f, err := openReferenced(p.log.readDir, p.snapshot)
	if err != nil {
		return false, err
	}
	defer f.Close()
	vfs.DropCache(f.file, p.snapshotOffset, p.budget)
	payload := &payloadReader{f: f, offset: p.snapshotOffset, size: f.Size, crc: p.snapshotCRC}
	_, err = io.CopyN(io.Discard, payload, p.budget)
	if err != nil && err != io.EOF {
		return false, err
	}
	p.snapshotOffset, p.snapshotCRC = payload.offset, payload.crc
	return payload.offset == payload.size, nil
}

// check reads the mark's file, which must have at least the extent that was synced last.
func (m *mark) check(dir directory) error {
	m.syncMu.Lock() // so that the synced slot stays as it is, and the file open
	defer m.syncMu.Unlock()
	m.mu.Lock()
	file, synced := m.file, m.synced
	m.mu.Unlock()
	if file == nil {
		return nil
	}
	vfs.DropCache(file, 0, 2*slotDistance)
	found, _, err := readMark(dir)
	if err == nil && synced.after(found) {
		return dir.damage(markName, 0, "the synced slot is bad")
	}
	return err
}
