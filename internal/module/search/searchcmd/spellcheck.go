package searchcmd

import (
	"cmp"
	"maps"
	"slices"

	"sigrun/internal/command"
	"sigrun/internal/module/search"
	"sigrun/internal/module/search/analysis"
	"sigrun/internal/module/search/args"
	"sigrun/internal/module/search/index"
	"sigrun/internal/module/search/postings"
	"sigrun/internal/module/search/query"
	"sigrun/internal/module/search/schema"
	"sigrun/internal/storage/keyspace"
)

// FT.SYNUPDATE index group [SKIPINITIALSCAN] term ...

func (f *family) synUpdate(c *command.Ctx) error {
	ix, err := f.openToChange(c, errUnknownName)
	if err != nil {
		return err
	}
	def, group, words := ix.Schema(), string(c.Arg(2)), c.Argv[3:]
	if len(words) > 0 && command.Is(words[0], "skipinitialscan") {
		words = words[1:]
	}
	for _, word := range words {
		if !c.Budget().Keep(int(search.Resident(def.SynonymBytes(group, string(word))))) {
			return c.Budget().Err()
		}
	}
	before := search.DefinitionBytes(def)
	ix.Lock()
	defer ix.Unlock()
	for _, word := range words {
		def.AddSynonym(group, string(word))
	}
	f.svc.Account(search.DefinitionBytes(def) - before)
	return changed(c, "FT.SYNUPDATE", c.Argv[1:]...)
}

// sortedBytes is about what a word takes in a list that grows and is sorted.
const sortedBytes = 24

// FT.SYNDUMP index

func (f *family) synDump(c *command.Ctx) error {
	ix, err := f.open(c, errUnknownName)
	if err != nil {
		return err
	}
	synonyms := ix.Schema().Synonyms
	if !c.Budget().Take(sortedBytes * len(synonyms)) {
		return c.Budget().Err()
	}
	c.W.Map(len(synonyms))
	for _, word := range slices.Sorted(maps.Keys(synonyms)) {
		write(c.W, bulk(word), bulks(synonyms[word]))
		if !c.ChargeReply(0) {
			return c.Budget().Err()
		}
	}
	return nil
}

// errNoDictionaryAccess refuses a user whose key patterns do not match the name of a dictionary.
const errNoDictionaryAccess = command.ReplyError("NOPERM No permissions to access a dictionary")

// FT.DICTADD dict term ...

func (f *family) dictAdd(c *command.Ctx) error {
	if !c.MayUseKey(c.Arg(1), true) {
		return errNoDictionaryAccess
	}
	dictionaries, words := &f.svc.Dictionaries, c.Argv[2:]
	if !c.Budget().Keep(dictionaries.Named(c.Arg(1)).Growth(words)) {
		return c.Budget().Err()
	}
	return counted(c, dictionaries.Add(f.svc.Dictionary(c.Tx, string(c.Arg(1))), words))
}

func counted(c *command.Ctx, changes int) error {
	c.Tx.Dirty += changes
	c.W.Int(int64(changes))
	return nil
}

// FT.DICTDEL dict term ...

func (f *family) dictDel(c *command.Ctx) error {
	if !c.MayUseKey(c.Arg(1), true) {
		return errNoDictionaryAccess
	}
	dict := f.svc.Dictionaries.Named(c.Arg(1))
	if dict == nil {
		return counted(c, 0)
	}
	return counted(c, f.svc.Dictionaries.Delete(dict, c.Argv[2:]))
}

// FT.DICTDUMP dict

func (f *family) dictDump(c *command.Ctx) error {
	if !c.MayUseKey(c.Arg(1), false) {
		return errNoDictionaryAccess
	}
	dict := f.svc.Dictionaries.Named(c.Arg(1))
	if dict == nil {
		return command.ReplyError("could not open dict key")
	}
	if !c.Budget().Take(sortedBytes * dict.Len()) {
		return c.Budget().Err()
	}
	c.W.Set(dict.Len())
	for _, word := range slices.Sorted(dict.Words()) {
		if !c.ChargeReply(len(word)) {
			return c.Budget().Err()
		}
		c.W.BulkString(word)
	}
	return nil
}

// occurs reports whether a document that tx can see has a term, which may be nil, in one of the fields.
func occurs(tx *keyspace.Txn, ix *search.Index, t *postings.Term, in schema.Mask) bool {
	if t == nil {
		return false
	}
	for c := t.Iterator(ix.Heap); c.Seek(c.ID+1) != postings.End; {
		fields, _ := index.Occurrence(c.Payload()).Fields()
		if d := ix.Doc(c.ID); fields.Intersects(in) && d.Exists() && ix.Figures(c.ID).Expiry >= tx.Now() && !tx.Hidden(d.Key()) {
			return true
		}
	}
	return false
}

// FT.TAGVALS index field

func (f *family) tagVals(c *command.Ctx) error {
	ix, err := f.open(c, errUnknownIndex)
	if err != nil {
		return err
	}
	field := ix.Schema().Field(string(c.Arg(2)))
	if field == nil {
		return command.ReplyError("No such field")
	} else if field.Type != schema.Tag {
		return command.ReplyError("Not a tag field")
	}
	r := f.svc.NewRequest(nil)
	r.Timeout, r.NoWarnings = 0, true
	return f.svc.Read(c, ix, r, func(v *search.View) error {
		if err := v.Ready(query.New(query.MatchNone)); err != nil {
			return err
		}
		mark, n := c.W.Mark(), 0
		for tag, t := range ix.Parts[field.Number].Tags.From(ix.Heap, nil) {
			if !v.Fits(len(tag)) {
				break
			}
			if occurs(c.Tx, ix, t, schema.AllFields) {
				c.W.Bulk(tag)
				n++
			}
		}
		c.W.PatchSet(mark, n)
		return nil
	})
}

// FT.SPELLCHECK index query [DISTANCE n] [TERMS INCLUDE|EXCLUDE dict]... [DIALECT n]

type spelling struct {
	tx               *keyspace.Txn
	index            *search.Index
	view             *search.View
	distance         int
	include, exclude []*search.Dictionary

	rows   list  // the reply in RESP2
	byTerm pairs // and in RESP3
}

func (f *family) spellCheck(c *command.Ctx) error {
	ix, err := f.open(c, errUnknownIndex)
	if err != nil {
		return err
	}
	s, r := spelling{tx: c.Tx, index: ix, distance: 1}, f.svc.NewRequest(c.Arg(2))
	a := command.NewArgs(c.Argv[3:])
	r.Verbatim, r.NoWarnings = true, true
	for a.More() {
		if !r.Option(a) {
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
		s.view = v
		s.check(root)
		if !v.Late() {
			write(c.W, byProtocol(c, s.rows, pairs{"results", s.byTerm}))
		}
		return nil
	})
}

func (s *spelling) parseOption(c *command.Ctx, a *command.Args, dictionaries *search.Dictionaries) {
	switch {
	case a.Flag("DISTANCE"):
		s.distance = int(args.IntOr(a, 1, 4, "DISTANCE arg is given but no DISTANCE comes after", "bad distance given, distance must be a natural number between 1 to 4"))
	case a.Flag("TERMS"):
		to := &s.include
		if a.Left() < 2 {
			a.Failf("TERM arg is given but no TERM params comes after")
		} else if a.Flag("EXCLUDE") {
			to = &s.exclude
		} else if !a.Flag("INCLUDE") {
			a.Failf("bad format, exlude/include operation was not given")
		}
		name := args.Value(a, "")
		if !c.MayUseKey(name, false) {
			a.Failf("%s", errNoDictionaryAccess)
		}
		dict := dictionaries.Named(name)
		*to = append(*to, dict)
		if dict == nil {
			a.Failf("Dict does not exist: %s", name)
		}
	default:
		args.Value(a, "")
	}
}

func (s *spelling) check(n *query.Node) {
	for _, c := range n.Children {
		s.check(c)
	}
	excluded := func(dict *search.Dictionary) bool { return s.view.Late() || dict.Has(n.Text) }
	if ix := s.index; n.Kind != query.Term || slices.ContainsFunc(s.exclude, excluded) || occurs(s.tx, ix, ix.Terms.Find(ix.Heap, []byte(n.Text)), schema.AllFields) {
		return
	}
	if s.afford(len(n.Text)) {
		s.add(n.Text, s.suggest(n))
	}
}

// add puts the suggestions for a term into the reply.
func (s *spelling) add(term string, shares map[string]float64) {
	var rows, byWord list
	for _, word := range slices.SortedFunc(maps.Keys(shares), func(a, b string) int { return cmp.Or(cmp.Compare(shares[b], shares[a]), cmp.Compare(a, b)) }) {
		rows, byWord = append(rows, list{shares[word], bulk(word)}), append(byWord, pairs{bulk(word), shares[word]})
	}
	s.rows, s.byTerm = append(s.rows, list{"TERM", bulk(term), rows}), append(s.byTerm, bulk(term), byWord)
}

// afford reports whether there is memory for a word of that size, on its way into the reply.
func (s *spelling) afford(size int) bool { return s.view.Budget().Take(320 + 3*size) }

// suggest returns the words near n, each with the share of the documents that have it.
func (s *spelling) suggest(n *query.Node) map[string]float64 {
	ix, speller, shares := s.index, analysis.NewFuzzyMatcher(n.Text, s.distance), map[string]float64{}
	for _, dict := range s.include {
		for word := range dict.Words() {
			if s.view.Late() {
				return nil
			}
			if speller.Matches([]byte(analysis.Fold(word))) && s.afford(len(word)) {
				shares[word] = 0
			}
		}
	}
	for word, t := range ix.Terms.From(ix.Heap, nil) {
		if s.view.Late() {
			return nil
		}
		if !analysis.IsDerived(word) && speller.Matches(word) && occurs(s.tx, ix, t, n.Mask) && s.afford(len(word)) {
			shares[string(word)] = min(1, float64(t.Len())/float64(ix.Len()))
		}
	}
	return shares
}
