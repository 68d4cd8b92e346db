package aof

import (
	"bytes"
	"cmp"
	"fmt"
	"hash/crc32"
	"io"
	"strconv"
	"strings"

	"sigrun/internal/base/num"
	"sigrun/internal/net/resp"
	"sigrun/internal/sys/vfs"
)

// While the server has a replication history, markers keep its position in the increments. A
// marker is a PING with a message, because many readers of an AOF take nothing but commands.
// It lies in the same file as the data, so no crash, copy or restore can separate the two.
//
//	PING repl-at:8f3a...c1:5200:3:B:N   anchor: the data up to here are that history's state at
//	                                    offset 5200, with database 3 selected
//	SELECT 3                            for the file's sake; it is not in the feed and does not count
//	PING repl-run:1b:9e04d1c7           run: the next 0x1b bytes come from the feed. The CRC-32C
//	SET k v                             covers them and all runs since the anchor
//	PING repl-at:none                   the history has ended
//
// Each file begins with an anchor, and one follows every start and change of history. Each
// write is one run. A command outside of a run, or a wrong CRC, shows that another program has
// changed the file, and the position is unknown from there on.
//
// B is the checksum of the base, and N that of the base which a rewrite is about to put in its
// place. The position counts only if some anchor names the base that was loaded. A space and a note may follow.
//
// A run is announced before its bytes, so the whole commands of a torn run still count. Its
// CRC can't be checked, and another server may have appended to it. But every server begins
// with a SELECT, so a torn run is trusted unless it has one.
const (
	markerCommand = "PING"
	anchorPrefix  = "repl-at:"
	runPrefix     = "repl-run:"
)

// Position is a state of the data in a replication history.
type Position struct {
	ID     string // 40 hexadecimal digits; empty if the position is unknown
	Offset int64  // bytes of the replication stream that have been applied
	DB     int    // the database that the stream has selected
}

// updateRunCRC adds p to the CRC of the runs.
func updateRunCRC(crc uint32, p []byte) uint32 {
	return crc32.Update(crc, crc32.MakeTable(crc32.Castagnoli), p) // the table is built once
}

// rdbEnd is how many bytes at each end of an RDB base identify it. They include the time of
// its creation and its checksum.
const rdbEnd = 4096

// sumBase returns a checksum of the base called name, or 0 if it can't be read. isRDB says
// that it is an RDB and nothing else, which need not be read as a whole.
func sumBase(c *Config, name string, isRDB bool) uint64 {
	f, err := vfs.Open(c.FS, c.path(name))
	if err != nil {
		return 0
	}
	defer f.Close()
	size, err := f.Size()
	if err != nil {
		return 0
	}
	var content io.Reader = f
	if isRDB && size > 2*rdbEnd {
		content = io.MultiReader(io.NewSectionReader(f, 0, rdbEnd), io.NewSectionReader(f, size-rdbEnd, rdbEnd))
	}
	crc := crc32.New(crc32.MakeTable(crc32.Castagnoli))
	if _, err := io.Copy(crc, content); err != nil {
		return 0
	}
	return uint64(size+1)<<32 | uint64(crc.Sum32())
}

// sumBaseOf returns the checksum of m's base file, 0 if it cannot be read, or 1 if m has no base.
func sumBaseOf(c *Config, m *Manifest) uint64 {
	if m.Base == nil {
		return 1
	}
	return sumBase(c, m.Base.Name, strings.HasSuffix(m.Base.Name, baseSuffix+rdbSuffix))
}

// bases are the checksums of the bases that an increment may follow. 0 stands for none.
type bases struct {
	current uint64 // the base that the manifest on disk names
	next    uint64 // the base that a rewrite is about to install
}

func appendMarker(dst, message []byte) []byte {
	return resp.AppendCommand(dst, []byte(markerCommand), message)
}

func appendAnchor(dst []byte, p Position, b bases, note string) []byte {
	message := []byte(anchorPrefix + "none")
	if p.ID != "" {
		message = fmt.Appendf(nil, "%s%s:%d:%d:%x:%x", anchorPrefix, p.ID, p.Offset, p.DB, b.current, b.next)
	}
	if note != "" {
		message = append(append(message, ' '), note...)
	}
	return appendMarker(dst, message)
}

// parseAnchor parses the text after anchorPrefix. It returns zero values if that is not a valid position.
func parseAnchor(text []byte) (p Position, b bases) {
	_, err := fmt.Sscanf(string(text), "%40s:%d:%d:%x:%x", &p.ID, &p.Offset, &p.DB, &b.current, &b.next)
	if err != nil {
		return Position{}, bases{}
	}
	return p, b
}

func appendRun(dst []byte, size uint64, crc uint32) []byte {
	var buf [48]byte
	message := strconv.AppendUint(append(buf[:0], runPrefix...), size, 16)
	message = strconv.AppendUint(append(message, ':'), uint64(crc), 16)
	return appendMarker(dst, message)
}

// run tracks the range of the file that a repl-run marker covers, while that range is read.
type run struct {
	left    int64  // bytes not read yet
	crc     uint32 // the checksum expected at the end of the run
	selects bool   // the run has contained a SELECT
}

// parseRun reads what follows runPrefix. A damaged marker announces no bytes.
func parseRun(text []byte) run {
	sizeText, crcText, _ := bytes.Cut(bytes.TrimSpace(text), []byte(":"))
	size, sizeErr := strconv.ParseUint(string(sizeText), 16, 63)
	crc, crcErr := strconv.ParseUint(string(crcText), 16, 32)
	if sizeErr != nil || crcErr != nil {
		return run{}
	}
	return run{left: int64(size), crc: uint32(crc)}
}

// positionTracker keeps track of the position while the files are read in order.
type positionTracker struct {
	base      uint64 // checksum of the base that was loaded
	baseNamed bool   // a repl-at marker has named the loaded base

	read    Position // the position after the last command
	applied Position // the position after the last command outside an open transaction
	inTxn   bool
	lost    bool // the file has diverged from the replication history read.ID
	run     run
	crc     uint32
	note    string // the last one in an anchor
}

// position is the position of the data after all that has been read.
func (f *positionTracker) position() Position {
	if !f.baseNamed || !f.intact() {
		return Position{}
	}
	return f.applied
}

// intact reports whether all commands since the last anchor belong to its history.
func (f *positionTracker) intact() bool {
	suspectRun := f.run.left > 0 && f.run.selects
	return !f.lost && !suspectRun
}

// marker reports whether args is a replication marker, and processes it if so.
func (f *positionTracker) marker(args [][]byte) bool {
	if len(args) != 2 || string(args[0]) != markerCommand {
		return false
	}
	if text, ok := bytes.CutPrefix(args[1], []byte(runPrefix)); ok {
		f.lost = f.lost || f.run.left > 0
		f.run = parseRun(text)
		return true
	}
	text, ok := bytes.CutPrefix(args[1], []byte(anchorPrefix))
	if ok {
		_, note, _ := bytes.Cut(text, []byte(" "))
		last := cmp.Or(string(note), f.note)
		f.anchor(parseAnchor(text))
		f.note = last
	}
	return ok
}

// anchor resets the tracker to position p. If the replication ID is unchanged, p must match the tracked offset, or the
// position is lost.
func (f *positionTracker) anchor(p Position, b bases) {
	namesBase := f.base != 0 && (f.base == b.current || f.base == b.next)
	gap := p.ID == f.read.ID && (!f.intact() || f.applied.Offset != p.Offset)
	*f = positionTracker{base: f.base, baseNamed: f.baseNamed || namesBase, read: p, applied: p, lost: gap}
}

// command advances the position over a command other than a marker. raw is the command's bytes in the file.
func (f *positionTracker) command(args [][]byte, raw []byte) {
	if f.read.ID == "" || f.lost {
		return
	}
	selects := len(args) == 2 && bytes.EqualFold(args[0], []byte("SELECT"))
	if f.run.left == 0 {
		f.lost = !selects
		return
	}
	f.run.left -= int64(len(raw))
	f.read.Offset += int64(len(raw))
	f.crc = updateRunCRC(f.crc, raw)
	f.lost = f.run.left < 0 || f.run.left == 0 && f.crc != f.run.crc
	switch {
	case selects:
		db, _ := num.ParseInt(args[1]) // an invalid number fails the load anyway
		f.read.DB, f.run.selects = int(db), true
	case isWord(args, "MULTI"):
		f.inTxn = true
	case isWord(args, "EXEC"):
		f.inTxn = false
	}
	if !f.inTxn {
		f.applied = f.read
	}
}
