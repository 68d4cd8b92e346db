package aof

import (
	"bytes"
	"fmt"
	"hash/crc32"
	"strconv"

	"sigrun/internal/num"
)

// While the server has a replication history, two annotations keep its position in the
// increments. Other servers pass over them like any comment.
//
//	#REPL:8f3a...c1:5200:3    anchor: the data up to here are that history's state at
//	                          offset 5200, with database 3 selected
//	*2 $6 SELECT $1 3         for the file's sake; it is not in the feed and does not count
//	#R:1b:9e04d1c7            run: the next 0x1b bytes come from the feed. The CRC-32C covers
//	*3 $3 SET $1 k $1 v       them and all runs since the anchor
//	#REPL:none                the history has ended
//
// Each file begins with an anchor, and one follows every start and change of history. Each
// write is one run. A command outside of a run, or a wrong CRC, shows that somebody else has
// changed the file, and the position is unknown from there on.
//
// A run is announced before its bytes, so the whole commands of a torn run still count. Its
// CRC can't be checked, and another server may have appended to it. But every server begins
// with a SELECT, so a torn run is trusted unless it has one.
const (
	anchorPrefix = "#REPL:"
	runPrefix    = "#R:"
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

func appendAnchor(dst []byte, p Position) []byte {
	if p.ID == "" {
		return append(dst, anchorPrefix+"none\r\n"...)
	}
	return fmt.Appendf(dst, "%s%s:%d:%d\r\n", anchorPrefix, p.ID, p.Offset, p.DB)
}

// parseAnchor reads what follows anchorPrefix. Anything but a position is the unknown one.
func parseAnchor(text []byte) (p Position) {
	if _, err := fmt.Sscanf(string(text), "%40s:%d:%d", &p.ID, &p.Offset, &p.DB); err != nil {
		return Position{}
	}
	return p
}

func appendRun(dst []byte, size uint64, crc uint32) []byte {
	dst = strconv.AppendUint(append(dst, runPrefix...), size, 16)
	dst = strconv.AppendUint(append(dst, ':'), uint64(crc), 16)
	return append(dst, "\r\n"...)
}

// run is the part of a run that has not been read yet.
type run struct {
	left    int64  // bytes
	crc     uint32 // expected at its end
	selects bool   // it has had a SELECT
}

// parseRun reads what follows runPrefix. A damaged line announces no bytes.
func parseRun(text []byte) run {
	sizeText, crcText, _ := bytes.Cut(bytes.TrimSpace(text), []byte(":"))
	size, sizeErr := strconv.ParseUint(string(sizeText), 16, 63)
	crc, crcErr := strconv.ParseUint(string(crcText), 16, 32)
	if sizeErr != nil || crcErr != nil {
		return run{}
	}
	return run{left: int64(size), crc: uint32(crc)}
}

// follower keeps track of the position while the files are read in order. It is ready for
// use when zero.
type follower struct {
	read    Position // behind the last command
	applied Position // behind the last command outside of an open transaction
	inTxn   bool
	lost    bool // the file has departed from the history read.ID
	run     run
	crc     uint32
}

// position is the position of the data after all that has been read.
func (f *follower) position() Position {
	if f.lost || f.run.left > 0 && f.run.selects {
		return Position{}
	}
	return f.applied
}

// annotation takes a comment line.
func (f *follower) annotation(line []byte) {
	if text, ok := bytes.CutPrefix(line, []byte(runPrefix)); ok {
		f.lost = f.lost || f.run.left > 0
		f.run = parseRun(text)
	} else if text, ok := bytes.CutPrefix(line, []byte(anchorPrefix)); ok {
		p, before := parseAnchor(text), f.position()
		gap := p.ID == f.read.ID && (before.ID == "" || before.Offset != p.Offset)
		*f = follower{read: p, applied: p, lost: gap}
	}
}

// command takes a command and its bytes.
func (f *follower) command(args [][]byte, raw []byte) {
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
		db, _ := num.ParseInt(args[1]) // anything else fails the load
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
