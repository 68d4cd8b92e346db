package searchcmd

import (
	"cmp"

	"sigrun/internal/command"
	"sigrun/internal/command/gather"
	"sigrun/internal/memory/budget"
	"sigrun/internal/module/search"
	"sigrun/internal/module/search/collector"
	"sigrun/internal/module/search/document"
	"sigrun/internal/net/client"
)

// In a cluster, FT.SEARCH has two halves. Each cluster shard runs searchPart, which sends its best hits with their sort
// keys, and each hit's finished piece of the reply. The client's node runs mergeSearch, which sorts all hits and copies
// the pieces of those on the page. So it needs no second request for the documents.

// The elements of a cluster shard's part of FT.SEARCH.
const (
	atTotal = iota
	atK     // K of a KNN query, or search.NotKNN
	atHits
	searchElements
)

// The elements of each hit in a cluster shard's part of FT.SEARCH.
const (
	atResult = iota // the hit's piece of the final reply, as RESP
	atID
	atDistance
	atKeyKind // the sort key
	atKeyNumber
	atKeyBytes
	hitElements
)

// searchPart runs one cluster shard's part of FT.SEARCH, and writes each hit that may end up on the page. A KNN query
// with SORTBY sends all its hits, because the nearest K of the cluster are chosen before SORTBY applies.
func (f queryCommands) searchPart(c *command.Ctx, profiler *search.Profiler) error {
	ix, s, err := f.parseSearch(c, profiler)
	if err != nil {
		return err
	}
	s.count += s.offset // any cluster shard may have the whole page, and all before it
	s.offset = 0

	return f.svc.ReadPart(c, ix, s.request, func(v *search.View) error {
		r := s.newResults(c, v)
		if err := r.match(); err != nil {
			return err
		}
		if s.count > 0 && (s.scores || r.sortsByScore()) {
			if err := v.NeedScores(); err != nil {
				return err
			}
		}
		k := search.NotKNN
		if r.matches.ByDistance {
			k = r.matches.K()
			if s.sortBy != nil && s.count > 0 {
				s.count = max(1, min(k, v.Index().Docs.Len()))
			}
		}

		total, hits := r.collect()
		v.EndSearch()
		c.W.Array(searchElements)
		write(c.W, total, k)
		r.writeHits(hits)
		return nil
	})
}

func (r *results) writeHits(hits []collector.Hit) {
	r.w.Array(len(hits))
	for i := 0; i < len(hits) && !r.stopped(); i++ {
		h := &hits[i]
		r.w.Array(hitElements)
		mark := r.w.Mark()
		r.writeResult(h)
		r.w.PatchBulk(mark)
		write(r.w, int64(h.ID), r.matches.KNNDistance(), int(h.Key.Kind), h.Key.Number, bulk(h.Key.Bytes))
	}
}

// clusterShardHit is a hit of any cluster shard.
type clusterShardHit struct {
	collector.Hit
	distance float64
	result   string
}

// clusterShardHitBytes is about what a clusterShardHit takes in a growing list.
const clusterShardHitBytes = 128

// idBits leaves space in an id for the number of the cluster shard. So ties go by that number, and then by the local
// id.
const idBits = 50

func readHit(clusterShard int, r client.Reply) clusterShardHit {
	h := clusterShardHit{distance: gather.Float(r.At(atDistance)), result: r.At(atResult).Text}
	h.ID = uint64(clusterShard)<<idBits | uint64(r.At(atID).Int())
	h.Key = document.Value{
		Kind:   document.Kind(r.At(atKeyKind).Int()),
		Number: gather.Float(r.At(atKeyNumber)),
		Bytes:  []byte(r.At(atKeyBytes).Text),
	}
	return h
}

// mergeSearch writes the reply from what searchPart has written on each cluster shard. For a KNN query, it keeps the K
// nearest hits of the whole cluster before SORTBY and LIMIT apply.
func (f queryCommands) mergeSearch(c *command.Ctx, parts []client.Reply) error {
	ix, s, err := f.parseSearch(c, nil)
	if err != nil {
		return err
	}
	return f.svc.Merge(c, ix, s.request, parts, func(v *search.View, contents []client.Reply) error {
		var hits []clusterShardHit
		total := 0
		for clusterShard, content := range contents {
			total += int(content.At(atTotal).Int())
			for _, h := range content.At(atHits).Elems {
				if !v.Budget().Work(8) || !v.Budget().Take(clusterShardHitBytes+len(h.At(atKeyBytes).Text)) {
					return v.Budget().Err()
				}
				hits = budget.Append(v.Budget(), hits, readHit(clusterShard, h))
			}
		}

		k := int(contents[0].At(atK).Int())
		if k >= 0 {
			budget.SortFunc(v.Budget(), hits, func(a, b clusterShardHit) int {
				return cmp.Or(cmp.Compare(a.distance, b.distance), cmp.Compare(a.ID, b.ID))
			})
			hits = hits[:min(len(hits), k)]
			total = min(total, k)
		}
		if k < 0 || s.sortBy != nil {
			budget.SortFunc(v.Budget(), hits, func(a, b clusterShardHit) int { return s.order.Compare(a.Hit, b.Hit) })
		}

		hits = hits[min(s.offset, len(hits)):]
		r := s.newResults(c, v)
		r.writeReply(total, min(s.count, len(hits)), func(i int) { c.W.Raw(hits[i].result) })
		return nil
	})
}
