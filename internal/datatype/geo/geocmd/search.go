package geocmd

import (
	"cmp"
	"math"
	"slices"

	"sigrun/internal/base/num"
	"sigrun/internal/command"
	"sigrun/internal/datatype/geo"
	"sigrun/internal/datatype/zset"
	"sigrun/internal/datatype/zset/zsetcmd"
	"sigrun/internal/ds/handle"
	"sigrun/internal/ds/partsort"
	"sigrun/internal/storage/keyspace"
	"sigrun/internal/sys/bigbuf"
	"sigrun/internal/sys/offheap"
)

var wordUnlink = []byte("UNLINK")

// order is the order of what a search finds.
type order uint8

const (
	asFound order = iota
	nearestFirst
	farthestFirst
)

// searchArgs is a search parsed.
type searchArgs struct {
	shape      geo.Shape
	fromName   bool // the center is a member
	fromLonLat bool // the center is given as coordinates
	hasShape   bool // BYRADIUS, BYBOX or BYPOLYGON was given
	order      order
	count      int  // COUNT; 0 means no limit
	any        bool // ANY: stop after count matches

	distances, hashes, points bool // WITHDIST, WITHHASH, WITHCOORD

	store     bool // store the result at the key in the field to
	to        keyspace.Key
	asScores  bool   // STOREDIST: store the distances as scores
	storeName string // keyspace event for storing the result

	set       zset.Set // the set to search
	keyExists bool     // the source key exists
	found     []place
	members   handle.Table // resolves the member handles in found
}

// place is a member that was found.
type place struct {
	distance float64
	score    float64
	member   handle.Handle
}

// flavour describes one of the GEORADIUS and GEOSEARCH commands.
type flavour struct {
	key      int  // index of the source key in Ctx.Keys
	args     int  // where the options begin
	modern   bool // GEOSEARCH and its options
	store    bool // GEOSEARCHSTORE
	readOnly bool // takes no STORE
	byMember bool // GEORADIUSBYMEMBER
}

func runGeoRadius(c *command.Ctx) error { return search(c, flavour{args: 6}) }

func runGeoRadiusRO(c *command.Ctx) error { return search(c, flavour{args: 6, readOnly: true}) }

func runGeoRadiusByMember(c *command.Ctx) error { return search(c, flavour{args: 5, byMember: true}) }

func runGeoRadiusByMemberRO(c *command.Ctx) error {
	return search(c, flavour{args: 5, byMember: true, readOnly: true})
}

func runGeoSearch(c *command.Ctx) error { return search(c, flavour{args: 2, modern: true}) }

func runGeoSearchStore(c *command.Ctx) error {
	return search(c, flavour{key: 1, args: 3, modern: true, store: true})
}

// search replies with the members in a shape, or with how many of them it has stored. It looks up the key before
// parsing, so WRONGTYPE takes precedence over syntax errors.
func search(c *command.Ctx, f flavour) error {
	var p searchArgs
	var err error
	if p.set, p.keyExists, err = read(c, c.Keys[f.key]); err != nil {
		return err
	}
	if err := p.parse(c, f); err != nil {
		return err
	}
	var room [9]span
	spans, most := p.candidates(room[:0])
	return c.WithScratch(most*offheap.SizeOf[place](), func() error {
		p.found = bigbuf.Array[place](nil, most)[:0]
		defer bigbuf.FreeArray(p.found)
		p.find(spans)
		if p.store {
			p.storeResult(c)
		} else {
			c.ReplyFirst(func() { p.reply(c) })
		}
		return nil
	})
}

// span is a range of scores that covers a part of the shape.
type span struct {
	scores  geo.Range
	located bool
	from, n int // first rank and member count, set by locate
}

func (s *span) locate(set *zset.Set) {
	if !s.located {
		from, to := set.ByScore(&zset.Range{Min: s.scores.Low, Max: s.scores.High, MaxOpen: true})
		s.from, s.n, s.located = from, max(to-from, 0), true
	}
}

// candidates appends the spans to search to dst. It also returns the most places that the search can find.
func (p *searchArgs) candidates(dst []span) (spans []span, most int) {
	if !p.keyExists {
		return dst, 0
	}
	var room [9]geo.Range
	for _, r := range p.shape.Cover(room[:0]) {
		s := span{scores: r}
		if most < p.limit() { // with ANY, the search may end before it needs the later spans
			s.locate(&p.set)
			most += s.n
		}
		dst = append(dst, s)
	}
	return dst, min(most, p.limit())
}

// limit is the number of places at which the search ends.
func (p *searchArgs) limit() int {
	if p.any {
		return p.count
	}
	return math.MaxInt
}

// find looks for the places and puts them in order.
func (p *searchArgs) find(spans []span) {
	if p.count > 0 && p.order == asFound && !p.any {
		p.order = nearestFirst
	}
	for i := 0; i < len(spans) && len(p.found) < p.limit(); i++ {
		p.findIn(&spans[i])
	}
	n := len(p.found)
	if p.count > 0 {
		n = min(n, p.count)
	}
	p.sort(n)
	p.found = p.found[:n]
}

// findIn adds the members of s that lie in the shape, up to the limit.
func (p *searchArgs) findIn(s *span) {
	p.members.Space = p.set.Heap.Space()
	s.locate(&p.set)
	it := p.set.Iter(s.from, s.n, false)
	for len(p.found) < p.limit() && it.Next() {
		score := it.Score()
		if d, in := p.shape.Contains(geo.PointOf(score)); in {
			p.found = append(p.found, place{d, score, p.members.Add(it.Entry())})
		}
	}
}

// sort brings the first n places into order.
func (p *searchArgs) sort(n int) {
	compare := func(a, b place) int { return cmp.Compare(a.distance, b.distance) }
	switch p.order {
	case asFound:
		return
	case farthestFirst:
		compare = func(a, b place) int { return cmp.Compare(b.distance, a.distance) }
	}
	if n == len(p.found) {
		slices.SortStableFunc(p.found, compare)
	} else {
		partsort.Sort(p.found, 0, n, compare)
	}
}

// reply answers with the places.
func (p *searchArgs) reply(c *command.Ctx) {
	c.W.Array(len(p.found))
	var room [num.MaxIntLen]byte
	parts := 1
	for _, also := range []bool{p.distances, p.hashes, p.points} {
		if also {
			parts++
		}
	}
	for i := range p.found {
		at := &p.found[i]
		if parts > 1 {
			c.W.Array(parts)
		}
		c.W.Bulk(p.members.Text(at.member, &room))
		if p.distances {
			replyDistance(c.W, at.distance/p.shape.Unit)
		}
		if p.hashes {
			c.W.Int(num.ToInt64(at.score))
		}
		if p.points {
			replyPoint(c.W, geo.PointOf(at.score))
		}
	}
}

// storeResult stores the matches and replies with their number. It propagates the result rather than the command: on
// another processor a distance can differ in its last bit, and Valkey's search can miss members.
func (p *searchArgs) storeResult(c *command.Ctx) {
	n := len(p.found)
	c.W.Int(int64(n))
	if n == 0 {
		if c.Tx.Delete(p.to) {
			c.Effect(wordUnlink, p.to.B)
			c.Event(command.EventGeneric, "del", p.to.B)
		}
		return
	}
	s := zset.NewLarge(c.Tx.Heap(p.to))
	s.Reserve(n)
	var room [num.MaxIntLen]byte
	for i := range p.found {
		score := p.found[i].score
		if p.asScores {
			score = p.found[i].distance / p.shape.Unit
		}
		s.Gather(p.members.Text(p.found[i].member, &room), score)
	}
	s.Order()
	s.Shrink(c.Settings.Limits)
	zsetcmd.PropagateStored(c, p.to.B, &s)
	var overwrite command.Overwrite
	overwrite.Begin(c, p.to)
	if c.Tx.Store(p.to, s.Kind, s.Word, keyspace.NoExpiry) {
		c.Event(command.EventNew, "new", p.to.B)
	}
	overwrite.Notify(c, p.to)
	c.Tx.AddChanges(n - 1)
	c.Event(command.EventZSet, p.storeName, p.to.B)
}
