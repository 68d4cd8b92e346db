package keycmd

import (
	"sync"

	"sigrun/internal/base/hashslot"
	"sigrun/internal/command"
	"sigrun/internal/ds/handle"
	"sigrun/internal/sys/bigbuf"
	"sigrun/internal/sys/offheap"
)

// SORT and SORT_RO work on lists, sets and sorted sets.
//
// A command takes four steps: parse (this file), load the elements as handles
// (sort_elements.go), sort them (sort_order.go, sort_radix.go), and reply or store, with the lookups
// for GET (sort_output.go). sort_pattern.go resolves the patterns of BY and GET to keys and
// fields. A pattern can name any key, so a command that has one locks all partitions.
//
// The scratch memory is 24 bytes for each element, or 32 with BY and ALPHA. Large arrays lie outside the Go heap. Small
// ones stay with a reusable sorter, so small sorts don't allocate.

const (
	errScores = command.ReplyError("ERR One or more scores can't be converted into double")
	errBy     = command.ReplyError("ERR BY option of SORT denied due to insufficient ACL permissions.")
	errGet    = command.ReplyError("ERR GET option of SORT denied due to insufficient ACL permissions.")
)

// sorter holds the parsed arguments and the working memory of a SORT.
type sorter struct {
	c      *command.Ctx
	desc   bool
	alpha  bool
	asIs   bool // BY something constant: the elements keep their order
	by     *pattern
	byRoom pattern
	gets   []pattern
	store  bool // STORE; the destination is the last of the command's keys
	start  int64
	count  int64 // LIMIT's count; negative means all

	entries handle.Table
	elems   []handle.Handle
	// words holds the string that ALPHA compares for each element, or None if the BY lookup found nothing. It is empty
	// if the elements themselves are compared.
	words   []handle.Handle
	keys    []sortKey
	spare   []sortKey // scratch of the radix sort
	name    []byte    // scratch: the name of a key
	pack    []byte    // scratch: a listpack to be stored
	strict  bool      // ties are broken by the elements themselves
	lo, hi  int       // the range [lo, hi) of the result that LIMIT selects
	invalid bool      // a weight could not be parsed as a number
}

var sorters = sync.Pool{New: func() any { return new(sorter) }}

// release frees the large arrays of s, and returns s to the pool.
func (s *sorter) release() {
	clear(s.gets)
	*s = sorter{
		gets: s.gets[:0], name: s.name[:0], pack: s.pack,
		elems: bigbuf.FreeArray(s.elems), words: bigbuf.FreeArray(s.words),
		keys: bigbuf.FreeArray(s.keys), spare: bigbuf.FreeArray(s.spare),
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
	defer s.release()
	if err := s.parse(c, readOnly); err != nil {
		return err
	}
	src, err := s.open()
	if err != nil {
		return err
	}
	return c.WithScratch(src.n*s.bytesPerElement()+src.decodedBytes(), func() error { return s.answer(src) })
}

func (s *sorter) bytesPerElement() int {
	size := offheap.SizeOf[handle.Handle]()
	if s.asIs {
		return size
	}
	if s.alpha && s.by != nil {
		size *= 2
	}
	return size + offheap.SizeOf[sortKey]()
}

// answer sorts the elements of src, and replies or stores them.
func (s *sorter) answer(src source) error {
	s.load(src)
	if !s.asIs {
		if err := s.loadWeights(); err != nil {
			return err
		}
		s.computeRanks()
		s.order()
	}
	if s.invalid {
		return errScores
	}
	if err := s.loadOutputs(); err != nil {
		return err
	}
	if !s.store {
		s.c.ReplyFirst(s.reply)
		return nil
	}
	if err := s.c.Reserve(src.n*s.bytesPerElement() + s.storedBytes()); err != nil {
		return err
	}
	s.storeOutput()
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
	if c.Settings.Cluster == nil || c.Origin == command.FromReplay || !c.Settings.Cluster.OneSlot() {
		return nil
	}
	if slot, ok := hashslot.PatternSlot(pattern); ok && slot == hashslot.Slot(c.Arg(1)) {
		return nil
	}
	return command.ReplyError("ERR " + option +
		" option of SORT denied in Cluster mode when keys formed by the pattern may be in different slots.")
}
