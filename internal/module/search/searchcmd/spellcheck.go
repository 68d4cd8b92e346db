package searchcmd

import (
	"cmp"
	"maps"
	"slices"

	"sigrun/internal/command"
	"sigrun/internal/module/search"
	"sigrun/internal/module/search/analysis"
	"sigrun/internal/module/search/query"
	"sigrun/internal/module/search/schema"
)

// spellChecker is a running FT.SPELLCHECK. For each word of the query that no document has, it suggests the terms
// within a Levenshtein distance. Their scores are the shares of the documents that have them.
type spellChecker struct {
	view             *search.View
	distance         int
	include, exclude []*search.Dictionary
	reply            corrections
}

// spellCheck is FT.SPELLCHECK index query [DISTANCE n] [TERMS INCLUDE|EXCLUDE dictionary]... [DIALECT n].
func (f queryCommands) spellCheck(c *command.Ctx) error {
	ix, err := f.svc.Catalog.Open(c, c.Arg(1))
	if err != nil {
		return err
	}
	s := spellChecker{distance: 1}
	r := f.svc.NewRequest(c.Arg(2))
	r.Verbatim = true
	r.NoWarnings = true
	a := command.NewArgs(c.Argv[3:])
	for a.More() {
		if !r.ParseOption(a) {
			s.parseOption(c, a, &f.svc.Dictionaries)
		}
	}
	root, err := r.Parse(ix.Schema(), c.Budget())
	if err = cmp.Or(a.Err(), err); err != nil {
		return err
	}

	return f.svc.Read(c, ix, r, func(v *search.View) error {
		if err := v.Ready(root); err != nil {
			return err
		}
		s.view, s.reply = v, corrections{}
		s.check(root)
		if !v.Expired() {
			v.Budget().Unlocked(func() { s.reply.write(c) })
		}
		return nil
	})
}

func (s *spellChecker) parseOption(c *command.Ctx, a *command.Args, dictionaries *search.Dictionaries) {
	const maxDistance = 4
	switch {
	case a.Flag("DISTANCE"):
		a.Need("DISTANCE arg is given but no DISTANCE comes after")
		const bad = "bad distance given, distance must be a natural number between 1 to 4"
		s.distance = int(a.IntIn(1, maxDistance, bad))
	case a.Flag("TERMS"):
		s.parseTerms(c, a, dictionaries)
	default: // the documented syntax allows words after a dictionary; Redis Search skips them
		a.Next()
	}
}

func (s *spellChecker) parseTerms(c *command.Ctx, a *command.Args, dictionaries *search.Dictionaries) {
	to := &s.include
	switch {
	case a.Left() < 2:
		a.Failf("TERM arg is given but no TERM params comes after")
	case a.Flag("EXCLUDE"):
		to = &s.exclude
	case !a.Flag("INCLUDE"):
		a.Failf("bad format, exlude/include operation was not given")
	}

	name := a.Next()
	if !c.MayUseKey(name, false) {
		a.Fail(errNoDictionaryAccess)
	}
	dict := dictionaries.Named(name)
	if dict == nil {
		a.Failf("Dict does not exist: %s", name)
	}
	*to = append(*to, dict)
}

// check adds the corrections for all terms below n.
func (s *spellChecker) check(n *query.Node) {
	for _, child := range n.Children {
		s.check(child)
	}
	if n.Kind == query.Term && !s.isCorrect(n.Text) && s.charge(len(n.Text)) {
		scores := s.suggest(n)
		s.view.Budget().Unlocked(func() { s.reply.add(n.Text, scores) })
	}
}

func (s *spellChecker) isCorrect(word string) bool {
	excludes := func(dict *search.Dictionary) bool { return s.view.Expired() || dict.Has(word) }
	if slices.ContainsFunc(s.exclude, excludes) {
		return true
	}
	ix := s.view.Index()
	return occurs(s.view, ix.Terms.Find(ix.Heap, []byte(word)), schema.AllFields)
}

// charge reports whether there is memory for a word of that size, on its way into the reply.
func (s *spellChecker) charge(size int) bool {
	const wordBytes, copies = 320, 3
	return s.view.Budget().Take(wordBytes + copies*size)
}

// suggest returns the words near n with their scores.
func (s *spellChecker) suggest(n *query.Node) map[string]float64 {
	ix := s.view.Index()
	fuzzy := analysis.NewFuzzyMatcher(n.Text, s.distance)
	scores := map[string]float64{}
	for _, dict := range s.include {
		for word := range dict.Words() {
			if s.view.Expired() {
				return nil
			}
			if fuzzy.Matches([]byte(analysis.Fold(word))) && s.charge(len(word)) {
				scores[word] = 0
			}
		}
	}
	for word, t := range ix.TermsNear(&ix.Terms, fuzzy, func([]byte) bool { return !s.view.Expired() }) {
		if !analysis.IsDerived(word) && occurs(s.view, t, n.Mask) && s.charge(len(word)) {
			scores[string(word)] = min(1, float64(t.Len())/float64(ix.Docs.Len()))
		}
	}
	return scores
}

// corrections is a reply of FT.SPELLCHECK in both protocols.
type corrections struct {
	resp2 list  // ["TERM" term [[score word]...]]...
	resp3 pairs // term: [{word: score}...]
}

func (r *corrections) add(term string, scores map[string]float64) {
	bestFirst := func(a, b string) int { return cmp.Or(cmp.Compare(scores[b], scores[a]), cmp.Compare(a, b)) }
	var resp2, resp3 list
	for _, word := range slices.SortedFunc(maps.Keys(scores), bestFirst) {
		resp2 = append(resp2, list{scores[word], bulk(word)})
		resp3 = append(resp3, pairs{bulk(word), scores[word]})
	}
	r.resp2 = append(r.resp2, list{"TERM", bulk(term), resp2})
	r.resp3 = append(r.resp3, bulk(term), resp3)
}

func (r *corrections) write(c *command.Ctx) {
	write(c.W, byProtocol(c, r.resp2, pairs{"results", r.resp3}))
}
