package streamcmd

import (
	"bytes"
	"math"

	"sigrun/internal/base/num"
	"sigrun/internal/command"
	"sigrun/internal/datatype/stream/streamlog"
)

const (
	errID         = command.ReplyError("ERR Invalid stream ID specified as stream command argument")
	errRangeStart = command.ReplyError("ERR invalid start ID for the interval")
	errRangeEnd   = command.ReplyError("ERR invalid end ID for the interval")
)

// maxIDText is the longest text that is parsed as an ID, in bytes.
const maxIDText = 127

// partID is an ID as a client may write it: perhaps without its second part.
type partID struct {
	streamlog.ID
	auto bool // the second part is "*"
}

// parsePart reads <ms>, <ms>-<seq> or <ms>-*. seq is the second part of an ID
// without one.
func parsePart(b []byte, seq uint64) (p partID, ok bool) {
	if len(b) > maxIDText {
		return p, false
	}
	if i := bytes.IndexByte(b, 0); i >= 0 {
		b = b[:i] // a NUL ends the text, as in C
	}
	ms, rest, found := bytes.Cut(b, dash)
	if p.Ms, ok = num.ParseLooseUint(ms); !ok {
		return p, false
	}
	switch {
	case !found:
		p.Seq = seq
	case len(rest) == 1 && rest[0] == '*':
		p.auto = true
	default:
		p.Seq, ok = num.ParseLooseUint(rest)
	}
	return p, ok
}

var dash = []byte{'-'}

// parseID parses an explicit ID. A missing sequence number is 0.
func parseID(b []byte) (streamlog.ID, error) {
	p, ok := parsePart(b, 0)
	if !ok || p.auto {
		return streamlog.ID{}, errID
	}
	return p.ID, nil
}

// parseBound parses a range bound: an ID, "-" for the lowest or "+" for the highest. A leading "(" makes an ID
// exclusive. seq is the default for a missing sequence number.
func parseBound(b []byte, seq uint64) (id streamlog.ID, exclusive bool, err error) {
	exclusive = len(b) > 1 && b[0] == '('
	if exclusive {
		b = b[1:]
	} else if isMark(b, '-') {
		return streamlog.ID{}, false, nil
	} else if isMark(b, '+') {
		return streamlog.MaxID, false, nil
	}
	p, ok := parsePart(b, seq)
	if !ok || p.auto {
		return id, false, errID
	}
	return p.ID, exclusive, nil
}

// isMark reports whether b is just mark, up to a NUL byte.
func isMark(b []byte, mark byte) bool {
	return len(b) > 0 && len(b) <= maxIDText && b[0] == mark && (len(b) == 1 || b[1] == 0)
}

// parseLow and parseHigh read the bounds of an interval as the first and the last
// ID that belong to it.
func parseLow(b []byte) (streamlog.ID, error) {
	id, exclusive, err := parseBound(b, 0)
	if err == nil && exclusive {
		if id == streamlog.MaxID {
			return id, errRangeStart
		}
		id = id.Next()
	}
	return id, err
}

func parseHigh(b []byte) (streamlog.ID, error) {
	id, exclusive, err := parseBound(b, streamlog.MaxID.Seq)
	if err == nil && exclusive {
		if id.IsZero() {
			return id, errRangeEnd
		}
		id = id.Prev()
	}
	return id, err
}

// fewIDs is the number of IDs that a command can parse without allocating.
const fewIDs = 8

// parseIDs reads all arguments as IDs into dst.
func parseIDs(dst []streamlog.ID, argv [][]byte) ([]streamlog.ID, error) {
	for _, b := range argv {
		id, err := parseID(b)
		if err != nil {
			return dst, err
		}
		dst = append(dst, id)
	}
	return dst, nil
}

// takeIDs takes the n id … that follow the word IDS. It fails with errCount if n is not a positive integer, and with
// errFew if fewer arguments are left.
func takeIDs(a *command.Args, errCount, errFew command.ReplyError) [][]byte {
	n := a.IntIn(1, math.MaxInt64, errCount)
	if n > int64(a.Left()) {
		a.Fail(errFew)
		return nil
	}
	return a.Take(int(n))
}
