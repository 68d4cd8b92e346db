package hotkeys

import (
	"cmp"
	"slices"

	"sigrun/internal/datatype/stream"
	"sigrun/internal/storage/keyspace"
	"sigrun/internal/storage/value"
)

// Largest scans all keys a few at a time. For each type it finds the keys with the most
// memory and those with the most elements. It remembers the last complete round and the
// current one. Keys change, so callers must look its results up again. One goroutine
// calls Step; readers must have locked all partitions.
type Largest struct {
	tour        keyspace.Cursor
	size        func(o value.Object) int
	now, before [kinds]largest
	seen        uint64 // keys in the present round
	rounds      uint64
	lastSeen    uint64 // keys in the last round
}

// kept is how many of the largest keys are remembered per type, in each of the two rankings: by memory and by elements.
const kept = 32

// names lists the value types that are ranked separately.
var names = [...]string{"string", "list", "set", "zset", "hash", "stream", "array", "pathhash", "module"}

const kinds = len(names)

// Found is a key that was large when the scan reached it.
type Found struct {
	DB     int
	Key    []byte // may be truncated; see Cut
	KeyLen int    // bytes of the whole key
	Type   string
	Size   int // bytes
	Len    int // number of elements, or bytes for a string
}

// Cut reports whether Key was truncated. Keeping hundreds of arbitrarily long names
// would take too much memory.
func (f *Found) Cut() bool { return len(f.Key) < f.KeyLen }

// name keeps a copy of o's key.
func (f *Found) name(o value.Object) {
	key := o.Rec.Key()
	f.Key, f.KeyLen = slices.Clone(key[:min(len(key), maxName)]), len(key)
}

// largest holds the largest keys of one type. Each list is unsorted until it is full.
type largest struct{ bySize, byLen []Found }

// NewLargest returns an empty Largest. size returns the bytes that a key uses.
func NewLargest(size func(o value.Object) int) *Largest { return &Largest{size: size} }

// Step looks at the keys of some buckets. The owner of t holds its worker lock and has no
// partition locked.
func (l *Largest) Step(t *keyspace.Txn, buckets int) {
	round := l.tour.Next(t, buckets, l.note)
	if round {
		l.before, l.now = l.now, [kinds]largest{}
		l.lastSeen, l.seen = l.seen, 0
		l.rounds++
	}
}

// Rounds returns the number of complete scans, and how many keys the last one saw.
func (l *Largest) Rounds() (n, keys uint64) { return l.rounds, l.lastSeen }

func (l *Largest) note(db int, o value.Object) {
	l.seen++
	kind := slices.Index(names[:], o.CoreTypeName())
	if kind < 0 {
		return
	}
	f := Found{DB: db, Type: o.TypeName(), Size: l.size(o), Len: Len(o)}
	k := &l.now[kind]
	f.offer(&k.bySize, o, Found.size)
	f.offer(&k.byLen, o, Found.len)
}

// Len returns the number of o's elements, or a string's length in bytes.
func Len(o value.Object) int {
	switch count := o.Class().Len; {
	case count != nil:
		return count(o)
	case o.IsString():
		return o.StringLen()
	case o.Rec.Kind() == value.KindStream:
		s := stream.Of(o)
		return int(s.Len())
	}
	return 1
}

func (f Found) size() int { return f.Size }
func (f Found) len() int  { return f.Len }

// offer adds f to the list. A full list accepts f only if it is larger than the smallest entry, which is dropped. The
// key is copied only if f is added.
func (f *Found) offer(to *[]Found, o value.Object, by func(Found) int) {
	if len(*to) < kept {
		f.name(o)
		*to = append(*to, *f)
		if len(*to) == kept {
			slices.SortFunc(*to, func(a, b Found) int { return cmp.Compare(by(b), by(a)) })
		}
		return
	}
	l := *to // descending
	if by(*f) <= by(l[kept-1]) {
		return
	}
	at, _ := slices.BinarySearchFunc(l, by(*f), func(x Found, n int) int { return cmp.Compare(n, by(x)) })
	copy(l[at+1:], l[at:kept-1])
	f.name(o)
	l[at] = *f
}

// All returns the keys found so far, without duplicates.
func (l *Largest) All() (all []Found) {
	type name struct {
		db  int
		key string
		len int
	}
	have := map[name]bool{}
	for _, round := range []*[kinds]largest{&l.now, &l.before} {
		for i := range round {
			for _, some := range [][]Found{round[i].bySize, round[i].byLen} {
				for _, f := range some {
					if n := (name{f.DB, string(f.Key), f.KeyLen}); !have[n] {
						have[n] = true
						all = append(all, f)
					}
				}
			}
		}
	}
	return all
}
