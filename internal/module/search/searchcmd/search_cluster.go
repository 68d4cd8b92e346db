package searchcmd

import (
	"cmp"
	"maps"
	"math"
	"slices"
	"strconv"
	"strings"

	"sigrun/internal/command"
	"sigrun/internal/command/gather"
	"sigrun/internal/module/search"
	"sigrun/internal/module/search/document"
	"sigrun/internal/net/client"
	"sigrun/internal/net/resp"
)

// Rules says how the commands of Handlers work across the shards of a cluster. others are the
// rules of FT.AGGREGATE and FT.HYBRID.
func Rules(s *search.Service, others map[string]gather.Rule) map[string]gather.Rule {
	f := &family{svc: s, queries: map[string]command.Handler{}}
	all := map[string]gather.Rule{
		"ft.create": {Already: errExists.Error()}, "ft.alter": {Already: "Duplicate field"}, "ft.dropindex": {Already: errUnknownIndex.Error()},
		"ft.aliasadd": {Already: errAliasExists.Error()}, "ft.aliasdel": {Already: errNoAlias.Error()}, "ft.aliasupdate": {},
		"ft.synupdate": {}, "ft.dictadd": {}, "ft.dictdel": {},

		"ft.search":     {Part: f.searchPart, Merge: f.mergeSearch},
		"ft.spellcheck": {Part: s.AwaitBackfill(f.spellingPart), Merge: mergeSpelling},
		"ft.tagvals":    {Merge: gather.Union},
		"ft.info":       {Merge: mergeInfo},
	}
	maps.Copy(all, others)
	for _, name := range []string{"search", "aggregate", "hybrid"} {
		rule := all["ft."+name]
		f.queries[name], all["ft."+name] = rule.Part, gather.Rule{Part: s.AwaitBackfill(rule.Part), Merge: rule.Merge}
	}
	all["ft.profile"] = gather.Rule{Part: s.AwaitBackfill(f.profile), Merge: func(c *command.Ctx, parts []client.Reply) error {
		return mergeProfile(c, parts, all["ft."+strings.ToLower(string(c.Arg(2)))])
	}}
	return all
}

// The elements of a hit in a shard's part.
const (
	atResult = iota // its piece of the reply, encoded
	atID
	atDistance
	atKind // the sort key follows
	atNumber
	atBytes
	hitElements
)

// searchPart writes the total, K or -1, and each hit that may end up on the page. A KNN query
// sends all its hits, because the nearest K of the cluster are chosen before SORTBY applies.
func (f *family) searchPart(c *command.Ctx) error {
	ix, s, err := f.parseSearch(c)
	if err != nil {
		return err
	}
	s.offset, s.count = 0, s.offset+s.count
	return f.svc.ReadPart(c, ix, s.request, func(v *search.View) error {
		m, err := v.Match(s.request)
		if err != nil {
			return err
		}
		r, k := s.results(c, ix, v), -1
		r.matches = m
		if err = r.resolve(); err == nil && s.count > 0 && (s.scores || s.sortBy == nil && !m.ByDistance) {
			err = v.NeedScores()
		}
		if err != nil {
			return err
		}
		if m.ByDistance {
			k = m.K()
			if s.sortBy != nil && s.count > 0 {
				s.count = max(1, min(k, ix.Len()))
			}
		}
		total, hits := r.rank()
		v.Conclude()
		c.W.Array(3)
		write(c.W, total, k)
		r.writeHits(hits)
		return r.overflow()
	})
}

func (r *results) writeHits(hits []hit) {
	r.w.Array(len(hits))
	for i := 0; i < len(hits) && !r.stopped(); i++ {
		r.w.Array(hitElements)
		h, mark := &hits[i], r.w.Mark()
		r.result(h)
		r.w.PatchBulk(mark)
		write(r.w, int64(h.id), r.matches.Remoteness(), int(h.key.Kind), h.key.Number, bulk(h.key.Bytes))
	}
}

// sentHit is a hit of any shard.
type sentHit struct {
	hit
	distance float64
	result   string
}

// sentHitBytes is about what a sentHit takes in a growing list.
const sentHitBytes = 128

// idBits leaves room for the number of the shard. So ties go by shard, and then as they do there.
const idBits = 50

func (f *family) mergeSearch(c *command.Ctx, parts []client.Reply) error {
	ix, s, err := f.parseSearch(c)
	if err != nil {
		return err
	}
	return f.svc.Merge(c, ix, s.request, parts, func(v *search.View, contents []client.Reply) error {
		var hits []sentHit
		total, k := 0, int(contents[0].At(1).Int())
		for shard, content := range contents {
			total += int(content.At(0).Int())
			for _, h := range content.At(2).Elems {
				if !v.Budget().Take(sentHitBytes + len(h.At(atBytes).Text)) {
					return v.Budget().Err()
				}
				key := document.Value{Kind: document.Kind(h.At(atKind).Int()), Number: gather.Float(h.At(atNumber)), Bytes: []byte(h.At(atBytes).Text)}
				id := uint64(shard)<<idBits | uint64(h.At(atID).Int())
				hits = append(hits, sentHit{hit{id, key}, gather.Float(h.At(atDistance)), h.At(atResult).Text})
			}
		}
		if k >= 0 {
			slices.SortFunc(hits, func(a, b sentHit) int { return cmp.Or(cmp.Compare(a.distance, b.distance), cmp.Compare(a.id, b.id)) })
			total, hits = min(total, k), hits[:min(len(hits), k)]
		}
		if order := (ranking{descending: s.descending}); k < 0 || s.sortBy != nil {
			slices.SortFunc(hits, func(a, b sentHit) int { return order.compare(a.hit, b.hit) })
		}
		hits = hits[min(s.offset, len(hits)):]
		r := s.results(c, ix, v)
		r.frame(total, min(s.count, len(hits)), func(i int) { c.W.Raw(hits[i].result) })
		return r.overflow()
	})
}

// mergeProfile gives the merged result, and the profile of each shard.
func mergeProfile(c *command.Ctx, parts []client.Reply, query gather.Rule) error {
	var results, reports []client.Reply
	for _, p := range parts {
		results, reports = append(results, p.At(0)), append(reports, p.At(1))
	}
	argv, mark := c.Argv, c.W.Mark()
	defer func() { c.Argv = argv }()
	keyword := 3 + slices.IndexFunc(c.Argv[3:], func(arg []byte) bool { return command.Is(arg, "query") })
	c.Argv = slices.Concat(argv[:2], argv[keyword+1:])
	if query.Merge == nil || len(c.Argv) < 3 {
		return command.ErrSyntax
	}
	if err := query.Merge(c, results); err != nil {
		return err
	}
	attach(c.W, mark, pairs{"Shards", client.Reply{Kind: resp.Array, Elems: reports}})
	return nil
}

// spellingPart writes the number of documents, and the shard's reply in RESP2.
func (f *family) spellingPart(c *command.Ctx) error {
	ix, err := f.open(c, errUnknownIndex)
	if err != nil {
		return err
	}
	defer func(was bool) { c.W.Proto3 = was }(c.W.Proto3)
	c.W.Proto3 = false
	c.W.Array(2)
	ix.RLock()
	documents := ix.Len()
	ix.RUnlock()
	write(c.W, documents)
	return f.spellCheck(c)
}

// mergeSpelling corrects the terms that no shard has.
func mergeSpelling(c *command.Ctx, parts []client.Reply) error {
	documents, byTerm := 0.0, make([]map[string]client.Reply, len(parts))
	for i, p := range parts {
		documents, byTerm[i] = documents+gather.Float(p.At(0)), map[string]client.Reply{}
		for _, row := range p.At(1).Elems {
			byTerm[i][row.At(1).Text] = row.At(2)
		}
	}
	var s spelling
	for _, row := range parts[0].At(1).Elems {
		term, shares, unknown := row.At(1).Text, map[string]float64{}, true
		for i, p := range parts {
			suggestions, listed := byTerm[i][term]
			unknown = unknown && listed
			for _, e := range suggestions.Elems {
				shares[e.At(1).Text] += math.Round(gather.Float(e.At(0)) * gather.Float(p.At(0)))
			}
		}
		for word := range shares {
			shares[word] /= max(documents, 1)
		}
		if unknown {
			s.add(term, shares)
		}
	}
	write(c.W, byProtocol(c, s.rows, pairs{"results", s.byTerm}))
	return nil
}

func mergeInfo(c *command.Ctx, parts []client.Reply) error {
	gather.Write(c.W, combine("", parts))
	return nil
}

// combine merges the values that the shards give for a name in FT.INFO.
func combine(name string, values []client.Reply) client.Reply {
	out := values[0]
	switch name {
	case "index_name", "index_options", "index_definition", "attributes", "stopwords_list", "identifier", "attribute", "index_capacity":
		return out
	case scanStatus: // only the shards whose scans have halted give one
		return out
	case "last indexing error", "last indexing error key":
		return values[max(0, slices.IndexFunc(values, func(v client.Reply) bool { return v.Text != "N/A" }))]
	}
	if out.Elems == nil {
		out.Text = strconv.FormatFloat(combineNumbers(name, values), 'f', -1, 64)
		return out
	}
	out = slices.MaxFunc(values, func(a, b client.Reply) int { return len(a.Elems) - len(b.Elems) })
	for i, e := range out.Elems {
		if i%2 == 1 || e.Elems != nil { // no name
			var column []client.Reply
			for _, v := range values {
				if i < len(v.Elems) {
					column = append(column, v.Elems[i])
				}
			}
			out.Elems[i] = combine(out.At(i-1).Text, column)
		}
	}
	return out
}

func combineNumbers(name string, values []client.Reply) float64 {
	var sum, most float64
	for _, v := range values {
		sum, most = sum+gather.Float(v), max(most, gather.Float(v))
	}
	switch {
	case name == "percent_indexed" || strings.HasSuffix(name, "_avg"):
		return sum / float64(len(values))
	case name == "indexing" || name == "number_of_uses" || name == "max_doc_id" || strings.HasPrefix(name, "dialect_"):
		return most
	}
	return sum
}
