package keycmd

import (
	"sync"

	"sigrun/internal/base/hashslot"
	"sigrun/internal/command"
	"sigrun/internal/ds/listpack"
)

// SORT and SORT_RO work on lists, sets and sorted sets.
//
// A command takes four steps: parse (this file), load the elements as views
// (sort_elements.go), sort them (sort_order.go, sort_radix.go), and reply or store, with the lookups
// for GET (sort_output.go). sort_pattern.go resolves the patterns of BY and GET to keys and
// fields. A pattern can name any key, so a command that has one locks all shards.
//
// The working memory belongs to a reusable sorter, so small sorts don't allocate.

const (
	errScores = command.ReplyError("ERR One or more scores can't be converted into double")
	errBy     = command.ReplyError("ERR BY option of SORT denied due to insufficient ACL permissions.")
	errGet    = command.ReplyError("ERR GET option of SORT denied due to insufficient ACL permissions.")
)

// sorter is a SORT parsed, and what it works on.
type sorter struct {
	c      *command.Ctx
	desc   bool
	alpha  bool
	asIs   bool // BY something constant: the elements keep their order
	by     *pattern
	byRoom pattern
	gets   []pattern
	store  bool // under the last of the command's keys
	start  int64
	count  int64 // below 0: all

	elems   []listpack.Entry // texts are views, or in digits
	words   [][]byte         // by which to order if alpha; nil for what is missing
	keys    []sortKey
	spare   []sortKey // scratch of sorting
	digits  []byte    // texts; what is full is left to elems and words
	name    []byte    // scratch: the name of a key
	pack    []byte    // scratch: a listpack to be stored
	strict  bool      // no two elements have the same place
	lo, hi  int       // the part of the order that is wanted, hi exclusive
	invalid bool      // something is no number
}

// keepCap is the most elements for which a sorter keeps room.
const keepCap = 1 << 14

var sorters = sync.Pool{New: func() any { return new(sorter) }}

// give gives s back for other commands.
func (s *sorter) give() {
	if cap(s.elems) > keepCap {
		return
	}
	clear(s.elems)
	clear(s.words)
	clear(s.gets)
	*s = sorter{
		gets: s.gets[:0], elems: s.elems[:0], words: s.words[:0], keys: s.keys[:0], spare: s.spare,
		digits: s.digits[:0], name: s.name[:0],
		pack: s.pack,
	}
	sorters.Put(s)
}

// parse reads SORT key [BY pattern] [LIMIT offset count] [GET pattern …]
// [ASC|DESC] [ALPHA] [STORE destination].
func (s *sorter) parse(c *command.Ctx, readOnly bool) error {
	s.c, s.count = c, -1
	a := c.Args(2)
	for a.More() {
		switch {
		case a.Flag("asc"):
			s.desc = false
		case a.Flag("desc"):
			s.desc = true
		case a.Flag("alpha"):
			s.alpha = true
		case a.Left() > 2 && a.Flag("limit"):
			s.start, s.count = a.Int(), a.Int()
		case !readOnly && a.Option("store"):
			a.Next()
			s.store = true
		case a.Option("by"):
			text := a.Next()
			s.byRoom = parsePattern(text)
			s.by = &s.byRoom
			s.asIs = s.asIs || !s.by.star
			if s.by.star {
				a.Fail(checkSlot(c, "BY", text))
			}
			if s.by.star && !c.ReadsAllKeys() {
				a.Fail(errBy)
			}
		case a.Option("get"):
			text := a.Next()
			s.gets = append(s.gets, parsePattern(text))
			if string(text) != "#" {
				a.Fail(checkSlot(c, "GET", text))
			}
			if !c.ReadsAllKeys() {
				a.Fail(errGet)
			}
		default:
			a.Fail(command.ErrSyntax)
		}
	}
	return a.Err()
}

func runSort(c *command.Ctx) error { return run(c, false) }

func runSortRO(c *command.Ctx) error { return run(c, true) }

// run answers SORT and SORT_RO: the elements, or what GET asks for instead of each,
// or with STORE their number.
func run(c *command.Ctx, readOnly bool) error {
	s := sorters.Get().(*sorter)
	defer s.give()
	if err := s.parse(c, readOnly); err != nil {
		return err
	}
	if err := s.load(); err != nil {
		return err
	}
	if !s.asIs {
		s.rate()
		s.order()
	}
	switch {
	case s.invalid:
		return errScores
	case s.store:
		s.storeOutput()
	default:
		s.reply()
	}
	return nil
}

// limit makes lo and hi the part of n elements that LIMIT wants.
func (s *sorter) limit(n int) {
	most := int64(n)
	start := min(max(s.start, 0), most)
	count := s.count
	if count < 0 {
		count = most
	}
	s.lo, s.hi = int(start), int(start+min(count, most-start))
}

// checkSlot refuses a pattern that may name keys on another node of a cluster.
func checkSlot(c *command.Ctx, option string, pattern []byte) error {
	if c.Settings.OneSlot == nil || c.Origin == command.FromReplay || !c.Settings.OneSlot() {
		return nil
	}
	if slot, ok := hashslot.PatternSlot(pattern); ok && slot == hashslot.Slot(c.Arg(1)) {
		return nil
	}
	return command.ReplyError("ERR " + option +
		" option of SORT denied in Cluster mode when keys formed by the pattern may be in different slots.")
}
