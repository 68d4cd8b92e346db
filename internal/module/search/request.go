package search

import (
	"bytes"
	"cmp"
	"math"
	"slices"
	"strings"

	"sigrun/internal/command"
	"sigrun/internal/memory/budget"
	"sigrun/internal/module"
	"sigrun/internal/module/search/analysis"
	"sigrun/internal/module/search/args"
	"sigrun/internal/module/search/query"
	"sigrun/internal/module/search/schema"
	"sigrun/internal/module/search/searcher"
)

// Request is a query with the options that all searching commands share. It holds views of the
// command's arguments.
type Request struct {
	query.Options
	Query   []byte
	Scorer  string
	Expand  bool          // FORMAT EXPAND
	Timeout int64         // milliseconds; 0 for none
	Filters []*query.Node // further conditions

	// Subqueries is nil except in FT.HYBRID, where it has an entry for each call of View.Match.
	Subqueries []Subquery

	NoWarnings bool // the reply format has no place for warnings
	Chunk      int  // rows per cursor read; 0 without a cursor
	Resumed    bool // continues a cursor, so Read must not start over
	Merged     bool // the rows come from the cluster shards

	Profiler *Profiler // nil outside FT.PROFILE

	scoring scorerInputs
	schema  *schema.Schema   // if set, used instead of the index's current schema
	corpus  *searcher.Corpus // cluster-wide term statistics; nil outside a cluster
	gaps    uint64           // Index.gaps when the query began
	slop    int
	in      inOptions
	given   struct{ language, dialect bool } // whether the client gave these options
}

// inOptions are INKEYS, INFIELDS and INORDER.
type inOptions struct {
	keys, fields [][]byte
	order        bool
}

// Subquery is one of the searches of a hybrid query.
type Subquery struct {
	Name   string                       // for warnings
	Adjust func(root *query.Node) error // may change or reject the parsed query; may be nil
}

// subquery returns the entry for call i of View.Match, or the zero Subquery.
func (r *Request) subquery(i int) (s Subquery) {
	if i < len(r.Subqueries) {
		s = r.Subqueries[i]
	}
	return s
}

// canWarn reports whether the reply has a place for warnings. RESP3 replies do, and so do FT.HYBRID and FT.PROFILE in
// RESP2. Replies in valkey-search's format never do.
func (r *Request) canWarn(resp3 bool) bool {
	return (resp3 || r.Subqueries != nil || r.Profiler != nil) && !r.NoWarnings && !r.Valkey
}

// scorerInputs are what only one scorer needs.
type scorerInputs struct {
	payload    []byte // for HAMMING
	tanhFactor int64  // for BM25STD.TANH
}

// NewRequest returns a request with the configured defaults.
func (s *Service) NewRequest(q []byte) *Request {
	return &Request{
		Options: query.Options{Dialect: int(s.Config.Int(SettingDefaultDialect))},
		Query:   q,
		Scorer:  s.Config.Text(SettingDefaultScorer),
		Timeout: s.Config.Int(SettingTimeout),
		scoring: scorerInputs{tanhFactor: s.Config.Int(SettingBM25StdTanhFactor)},
		slop:    query.AnySlop,
	}
}

// valkeyDialect is the only query dialect that valkey-search supports, and the first with parameters and KNN.
const valkeyDialect = 2

// NewRequestFor is NewRequest with the defaults that the client of c expects.
func (s *Service) NewRequestFor(c *command.Ctx, q []byte) *Request {
	r := s.NewRequest(q)
	if module.ForValkey(c) {
		r.Dialect = max(r.Dialect, valkeyDialect)
		r.Valkey = true
	}
	return r
}

// MaxDialect is the highest version of the query language.
const MaxDialect = 4

const maxTanhFactor = 10000

// multiValueDialect is the first query dialect in which a JSON path returns all its matches.
const multiValueDialect = 3

// ParseOption consumes the next option if it is common to all searching commands, and reports whether it was.
func (r *Request) ParseOption(a *command.Args) bool {
	switch {
	case a.Flag("DIALECT"):
		a.Need("Need an argument for DIALECT")
		r.Dialect = int(a.IntIn(1, MaxDialect, "DIALECT requires a non negative integer >=1 and <= 4"))
		r.given.dialect = true
	case a.Flag("PARAMS"):
		r.parseParams(a)
	case a.Flag("VERBATIM"):
		r.Verbatim = true
	case a.Flag("NOSTOPWORDS"):
		r.NoStopWords = true
	case a.Flag("TIMEOUT"):
		a.Need("Need argument for TIMEOUT")
		r.Timeout = a.IntIn(0, math.MaxInt64, "TIMEOUT requires a non negative integer")
	case a.Flag("SCORER"):
		r.Scorer = string(args.Value(a, "SCORER"))
	case a.Flag("BM25STD_TANH_FACTOR"):
		a.Need("Need an argument for BM25STD_TANH_FACTOR")
		r.scoring.tanhFactor = a.IntIn(1, maxTanhFactor, "BM25STD_TANH_FACTOR must be between 1 and 10000 inclusive")
	case a.Flag("LANGUAGE"):
		r.Language, r.given.language = analysis.ParseLanguage(args.Value(a, "LANGUAGE"))
		if !r.given.language {
			a.Failf("No such language")
		}
	case a.Flag("SLOP"):
		r.slop = int(args.Int(a, "SLOP", math.MinInt32, math.MaxInt32))
	case a.Flag("INORDER"):
		r.in.order = true
	case a.Flag("INKEYS"):
		r.in.keys = args.List(a, "INKEYS")
	case a.Flag("INFIELDS"):
		r.in.fields = args.List(a, "INFIELDS")
	case a.Flag("PAYLOAD"):
		r.scoring.payload = args.Value(a, "PAYLOAD")
	case a.Flag(corpusOption):
		r.addCorpus(a)
	case a.Flag("EXPANDER"):
		name := string(args.Value(a, "EXPANDER"))
		r.Expander = strings.ToUpper(name)
		if !query.IsExpander(r.Expander) {
			a.Failf("No such expander %s", name)
		}
	case a.Flag("FORMAT"):
		r.parseFormat(a)
	case SkipShardOption(a):
	default:
		return a.Flag("WITHCOUNT") || a.Flag("WITHOUTCOUNT") // totals are always exact
	}
	return true
}

// SkipShardOption takes the next option if it tells valkey-search what to do about cluster shards that are missing or
// disagree. Sigrun always fails then.
func SkipShardOption(a *command.Args) bool {
	return a.Flag("ALLSHARDS") || a.Flag("SOMESHARDS") || a.Flag("CONSISTENT") || a.Flag("INCONSISTENT")
}

func (r *Request) parseFormat(a *command.Args) {
	a.Need("Need an argument for FORMAT")
	r.Expand = a.Flag("EXPAND")
	if !r.Expand && !a.Flag("STRING") {
		a.Failf("FORMAT %s is not supported", a.Peek())
	}
}

func (r *Request) parseParams(a *command.Args) {
	list := args.List(a, "PARAMS")
	if r.Params != nil {
		a.Failf("Multiple PARAMS are not allowed. Parameters can be defined only once")
	} else if len(list) == 0 || len(list)%2 != 0 {
		a.Failf("Parameters must be specified in PARAM VALUE pairs")
	}

	r.Params = map[string][]byte{}
	for ; len(list) > 1; list = list[2:] {
		name, value := list[0], list[1]
		if _, twice := r.Params[string(name)]; twice {
			a.Failf("Duplicate parameter `%s`", name)
		}
		r.Params[string(name)] = value
	}
}

// Keep copies the arguments that r points to, so that r can outlive its command. It also pins the schema s, so that
// later schema changes do not alter the query's meaning.
func (r *Request) Keep(s *schema.Schema) {
	r.schema = s
	r.Query = bytes.Clone(r.Query)
	r.scoring.payload = bytes.Clone(r.scoring.payload)
	r.in.keys = cloneAll(r.in.keys)
	r.in.fields = cloneAll(r.in.fields)
	for name, value := range r.Params {
		r.Params[name] = bytes.Clone(value)
	}
}

func cloneAll(list [][]byte) [][]byte {
	list = slices.Clone(list)
	for i := range list {
		list[i] = bytes.Clone(list[i])
	}
	return list
}

// allMatches reports whether a JSON path gives all its matches, not only the first.
func (r *Request) allMatches() bool { return r.Dialect >= multiValueDialect || r.Expand }

func (r *Request) checkFormat(json, resp3 bool) error {
	switch {
	case !r.Expand:
	case r.given.dialect && r.Dialect < multiValueDialect:
		return command.Errorf("EXPAND format requires dialect 3 or greater")
	case !resp3:
		return command.Errorf("EXPAND format is only supported with RESP3")
	case !json:
		return command.Errorf("EXPAND format is only supported with JSON")
	}
	return nil
}

// Parse returns the tree of the query and its filters.
func (r *Request) Parse(s *schema.Schema, b *budget.Budget) (*query.Node, error) {
	return r.parseWith(query.Shortcuts{}, s, b)
}

func (r *Request) parseWith(c query.Shortcuts, s *schema.Schema, b *budget.Budget) (*query.Node, error) {
	s = cmp.Or(r.schema, s)
	if !r.given.language {
		r.Language = s.Language
	}
	if len(r.Query) > query.MaxBytes {
		return nil, command.Errorf("The query is too long")
	}
	root, err := c.Parse(string(r.Query), s, &r.Options, b)
	if err != nil && r.mayMeanDialect2() {
		r.Dialect = valkeyDialect
		root, err = c.Parse(string(r.Query), s, &r.Options, b)
	}
	err = cmp.Or(err, r.checkInFields(s))
	if err != nil || len(r.Filters) == 0 {
		return root, err
	}
	for _, filter := range r.Filters {
		if err := filter.CheckFilter(s, r.Dialect); err != nil {
			return nil, err
		}
	}
	return root.WithFilters(r.Filters), nil
}

// mayMeanDialect2 reports whether a query that has failed in dialect 1 gets a second chance. Programs for valkey-search
// use parameters and KNN without naming a dialect.
func (r *Request) mayMeanDialect2() bool {
	return r.Dialect < valkeyDialect && !r.given.dialect && r.Params != nil
}

// checkInFields refuses a name in INFIELDS that is no text field of s. Dialect 1 skips it, as Redis Search does, unless
// no field would be left. A negated word would then find all documents.
func (r *Request) checkInFields(s *schema.Schema) error {
	if r.Dialect == 1 && !r.mask(s).IsEmpty() {
		return nil
	}
	for _, name := range r.in.fields {
		switch f := s.Field(string(name)); {
		case f == nil:
			return command.Errorf("Unknown field `%s` in INFIELDS", name)
		case f.Type&schema.Text == 0:
			return command.Errorf("Field `%s` in INFIELDS is not a TEXT field", name)
		}
	}
	return nil
}

// mask returns the text fields to search: those in INFIELDS, or else all.
func (r *Request) mask(s *schema.Schema) (m schema.Mask) {
	if len(r.in.fields) == 0 {
		return schema.AllFields
	}
	for _, name := range r.in.fields {
		m = m.Or(s.MaskOf(string(name)))
	}
	return m
}

// corpusOption passes the statistics of all cluster shards: documents, length, count, (term, documents)...
const corpusOption = "_CORPUS"

// addCorpus adds what corpusWords has written.
func (r *Request) addCorpus(a *command.Args) {
	if r.corpus == nil {
		r.corpus = &searcher.Corpus{Terms: map[string]int{}, Complete: true}
	}
	count := func() int { return int(args.Int(a, corpusOption, 0, math.MaxInt>>16)) }
	r.corpus.Documents += count()
	r.corpus.Length += count()
	for n := count(); n > 0 && a.Err() == nil; n-- {
		term := string(args.Value(a, corpusOption))
		r.corpus.Terms[term] += count()
	}
}
