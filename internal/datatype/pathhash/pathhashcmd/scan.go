package pathhashcmd

import (
	"bytes"
	"encoding/hex"
	"slices"

	"sigrun/internal/command"
	"sigrun/internal/datatype/pathhash"
	"sigrun/internal/ds/dict"
	"sigrun/internal/ds/listpack"
	"sigrun/internal/net/resp"
	"sigrun/internal/sys/offheap"
)

const errForeignCursor = command.ReplyError("ERR cursor does not belong to the requested prefix")

const (
	defaultCount = 10
	// cursorMark begins each cursor of PHPATHSCAN except "0". The last path of the page follows, in hexadecimal.
	cursorMark = "1:"
)

// parseScanOptions takes COUNT, and the option that filters, each at most once. The filter is nil if it is not given.
func parseScanOptions(args *command.Args, filterName string) (filter []byte, count int) {
	count = defaultCount
	hasFilter, hasCount := false, false
	for args.More() {
		switch {
		case !hasFilter && args.Flag(filterName):
			filter, hasFilter = args.Next(), true
		case !hasCount && args.Flag("count"):
			count, hasCount = nextAtLeast(args, 1), true
		default:
			args.Fail(command.ErrSyntax)
		}
	}
	return filter, count
}

// runPHScan answers PHSCAN key path cursor [MATCH pattern] [COUNT n], as HSCAN does for a hash.
func runPHScan(c *command.Ctx) error {
	args := c.Args(3)
	scan := args.Scan()
	scan.Pattern, scan.Count = parseScanOptions(&args, "match")
	r, err := read(c, &args)
	if err != nil {
		return err
	}
	h, ok := r.fields(c.Arg(2))
	if !ok {
		c.ReplyEmptyScan()
		return nil
	}

	c.ReplyScan(&scan, dict.SpareCursorBits, func(position uint64, count int) (next uint64, n int) {
		var refs [64]offheap.Ref
		var room listpack.TextBuffer
		step := h.Scan(position, count, refs[:0])
		for field, v := range step.Each {
			if scan.Matches(room.Text(field)) {
				c.W.Entry(field)
				c.W.Entry(v)
				n += 2
			}
		}
		return step.Next, n
	})
	return nil
}

// runPHPathScan answers PHPATHSCAN key cursor [PREFIX prefix] [COUNT n]: the next cursor, and at most n paths in order.
func runPHPathScan(c *command.Ctx) error {
	args := c.Args(3)
	prefix, count := parseScanOptions(&args, "prefix")
	start, err := startOf(c.Arg(2), prefix)
	args.Fail(err)
	r, err := read(c, &args)
	if err != nil {
		return err
	}
	if !r.exists {
		c.ReplyEmptyScan()
		return nil
	}

	mark, n := c.W.Mark(), 0
	var last []byte
	cursor := []byte("0")
	for path := range r.paths.Paths(prefix, start) {
		if n == count {
			cursor = hex.AppendEncode([]byte(cursorMark), last)
			break
		}
		c.W.Bulk(path)
		n++
		if n == count {
			last = bytes.Clone(path)
		}
	}
	c.W.PatchArray(mark, n)

	// The cursor comes first in the reply, but is known only now.
	var head resp.Writer
	head.Array(2)
	head.Bulk(cursor)
	c.W.Buf = slices.Insert(c.W.Buf, mark, head.Buf...)
	return nil
}

// startOf returns the least path that the page of a cursor may have.
func startOf(cursor, prefix []byte) ([]byte, error) {
	if string(cursor) == "0" {
		return prefix, nil
	}
	digits, marked := bytes.CutPrefix(cursor, []byte(cursorMark))
	last, err := hex.AppendDecode(nil, digits)
	switch {
	case !marked || err != nil:
		return nil, command.ErrBadCursor
	case !bytes.HasPrefix(last, prefix):
		return nil, errForeignCursor
	}
	return pathhash.Successor(last), nil
}
