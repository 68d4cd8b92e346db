package rdbstat

import (
	"maps"
	"slices"
	"sort"

	"github.com/HdrHistogram/hdrhistogram-go"

	"sigrun/internal/base/clock"
	"sigrun/internal/storage/rdb"
)

// types are the names of the types, in the order of the tables.
var types = [...]string{"string", "list", "set", "zset", "hash", "module", "stream", "array", "pathhash"}

// usualTypes is the number of leading entries in types that Valkey 9.1 has. The tables show the other types only for a
// database that has such keys.
const usualTypes = 7

// Percentiles ignore keys with more than mostElements elements, and elements larger than mostBytes.
const (
	mostElements = 200 << 10
	mostBytes    = 1 << 20
)

// Group holds the statistics for the keys of one type in one database. Sizes are in bytes. An element's size is the
// length of its text: a field and its value, or a member and its score.
type Group struct {
	Keys, Expires, Expired int64
	KeyBytes, ValueBytes   int64
	FileBytes              int64 // serialized size of the values
	Elements               int64
	MostElements           int64 // highest element count of any key
	LargestElement         int64
	counts, sizes          histogram
}

// addElement counts the size of an element, or of one field of a stream's entry.
func (g *Group) addElement(bytes int64) {
	g.ValueBytes += bytes
	g.LargestElement = max(g.LargestElement, bytes)
	g.sizes.add(bytes)
}

// Big is one of the biggest values.
type Big struct {
	DB       uint64 `json:"db"`
	Key      string `json:"-"` // see keyName
	Type     string `json:"type"`
	Bytes    int64  `json:"bytes"` // serialized size
	Elements int64  `json:"elements"`
}

// Stats holds the statistics of a file, by database and type.
type Stats struct {
	now  clock.UnixMilli
	keep int
	dbs  map[uint64]*[len(types)]Group
	big  []Big // at most keep entries, biggest first
}

// NewStats returns Stats that keep the given number of biggest keys. Keys that expire
// before now count as expired.
func NewStats(now clock.UnixMilli, biggest int) *Stats {
	return &Stats{now: now, keep: biggest, dbs: map[uint64]*[len(types)]Group{}}
}

// Databases returns the databases that have keys, in order.
func (s *Stats) Databases() []uint64 { return slices.Sorted(maps.Keys(s.dbs)) }

// Group returns the statistics of a type in a database.
func (s *Stats) Group(db uint64, typ string) Group {
	if groups := s.dbs[db]; groups != nil {
		return groups[slices.Index(types[:], typ)]
	}
	return Group{}
}

// Biggest returns the values that take the most bytes in the file, the biggest first. The caller must not change them.
func (s *Stats) Biggest() []Big { return s.big }

// entry is a key and its value.
type entry struct {
	db       uint64
	key      []byte
	expireMs clock.UnixMilli // or rdb.None
	typ      string
	bytes    int64 // serialized size of the value
}

// group returns the mutable statistics of a type in a database, creating them if needed.
func (s *Stats) group(db uint64, typ string) *Group {
	groups := s.dbs[db]
	if groups == nil {
		groups = new([len(types)]Group)
		for i := range groups {
			groups[i].counts.limit = mostElements
			groups[i].sizes.limit = mostBytes
		}
		s.dbs[db] = groups
	}
	return &groups[slices.Index(types[:], typ)]
}

// add counts an entry of g with n elements.
func (s *Stats) add(g *Group, e entry, n int64) {
	g.Keys++
	if e.expireMs != rdb.None {
		g.Expires++
		if e.expireMs < s.now {
			g.Expired++
		}
	}
	g.KeyBytes += int64(len(e.key))
	g.FileBytes += e.bytes
	g.Elements += n
	g.MostElements = max(g.MostElements, n)
	g.counts.add(n)
	s.rank(e, n)
}

// rank notes the entry if it is one of the biggest.
func (s *Stats) rank(e entry, n int64) {
	if s.keep == 0 {
		return
	}
	if len(s.big) == s.keep {
		if smallest := s.big[s.keep-1]; smallest.Bytes >= e.bytes {
			return
		}
		s.big = s.big[:s.keep-1]
	}
	// Values of equal size stay in file order.
	at := sort.Search(len(s.big), func(i int) bool { return s.big[i].Bytes < e.bytes })
	s.big = slices.Insert(s.big, at, Big{DB: e.db, Key: string(e.key), Type: e.typ, Bytes: e.bytes, Elements: n})
}

// significantDigits is the precision of the percentiles in the reports of valkey-check-rdb.
const significantDigits = 3

// histogram is an HDR histogram that grows with its largest value. A file may have thousands of groups, and the whole
// range would take 100 KB for each.
type histogram struct {
	limit  int64 // larger values are not counted
	values *hdrhistogram.Histogram
}

func (h *histogram) add(n int64) {
	if n > h.limit {
		return
	}
	if h.values == nil || n > h.values.HighestTrackableValue() {
		h.grow(2 * max(n, 1))
	}
	_ = h.values.RecordValue(n) // cannot fail: n is in range
}

func (h *histogram) grow(highest int64) {
	larger := hdrhistogram.New(1, highest, significantDigits)
	if h.values != nil {
		larger.Merge(h.values)
	}
	h.values = larger
}

// percentile returns the pth percentile, or 0 if the histogram is empty. Results of 2,048 and above are rounded up to
// the end of their bucket.
func (h *histogram) percentile(p float64) int64 {
	if h.values == nil {
		return 0
	}
	return h.values.ValueAtPercentile(p)
}
