package aggregatecmd

import (
	"bytes"
	"cmp"
	"math"
	"slices"
	"strings"

	"sigrun/internal/command"
	"sigrun/internal/module/search"
	"sigrun/internal/module/search/aggregate"
	"sigrun/internal/module/search/args"
	"sigrun/internal/module/search/query"
)

// FT.HYBRID ranks the documents twice, by a text query and by a vector, and fuses the two rankings. Its sections come
// in this order:
//
//	SEARCH query [SCORER name]
//	VSIM @field vector [KNN clause | RANGE clause] [FILTER …]
//	[COMBINE RRF clause | COMBINE LINEAR clause], the steps of an aggregation, and the shared options
//
// Each of SEARCH, VSIM and COMBINE gives a score, which YIELD_SCORE_AS can name for the results.

// The scores of a hybrid query.
const (
	textScore = iota
	vectorScore
	fusedScore
	scores
)

const yieldAs = "YIELD_SCORE_AS"

// The defaults of FT.HYBRID, as in Redis 8.4.
const (
	defaultHybridK      = 10
	defaultWindow       = 20
	defaultRRFConstant  = 60
	defaultTextWeight   = 0.3
	defaultVectorWeight = 0.7
)

// hybrid is FT.HYBRID parsed.
type hybrid struct {
	index   *search.Index
	request *search.Request // the text query, and the options shared by both queries
	plan    aggregate.Plan
	names   [scores]string // the YIELD_SCORE_AS name of each score
	format  rowFormat

	cursor   *cursor // the options of WITHCURSOR, or nil
	cursors  [fusedScore]*cursor
	warnings []string // sent in the reply with the cursor ids

	field, filter string
	vector        []byte // the query vector, or "$parameter"
	ranged        bool
	k             int
	radius        float64
	tuning        []query.Attribute // attributes of the vector query

	linear   bool
	window   int
	constant float64
	weights  [fusedScore]float64
}

// clause is a count followed by that many words: names and values in turn.
type clause struct {
	a      *command.Args
	values map[string]string
}

func parseClause(a *command.Args, what string, names ...string) clause {
	a.Need("Missing argument count")
	n := int(a.IntIn(0, math.MaxUint32, "Invalid argument count: expected an unsigned integer"))
	return parsePairs(a, what, n, names)
}

// parsePairs takes n words as pairs. Each name must be one of names, and may come only once. what is for errors.
func parsePairs(a *command.Args, what string, n int, names []string) clause {
	if n%2 != 0 {
		a.Failf("Invalid argument count: %d (must be a positive even number for key/value pairs)", n)
	} else if n > a.Left() {
		a.Failf("Not enough arguments in %s, specified %d but provided only %d", what, n, a.Left())
	}
	c := clause{a, map[string]string{}}
	for ; n > 0 && a.More(); n -= 2 {
		name := strings.ToUpper(string(a.Peek()))
		if !slices.Contains(names, name) {
			a.Failf("Unknown argument `%s` in %s", a.Peek(), what)
		} else if c.has(name) {
			a.Failf("Duplicate %s argument", name)
		}
		args.Value(a, what)
		c.values[name] = string(args.Value(a, name))
	}
	return c
}

func (c clause) has(name string) bool {
	_, ok := c.values[name]
	return ok
}

func (c clause) require(name string) {
	if !c.has(name) {
		c.a.Failf("Missing required argument %s", name)
	}
}

// number returns the value of the option name, which must be finite and >= least. The default is otherwise.
func (c clause) number(name string, least, otherwise float64) float64 {
	if !c.has(name) {
		return otherwise
	}
	x, ok := args.ParseFloat([]byte(c.values[name]))
	if !ok || x < least || math.IsInf(x, 0) {
		c.a.Failf("Invalid %s value", name)
	}
	return x
}

// count returns the value of the option name, which must be a positive integer. The default is otherwise.
func (c clause) count(name string, otherwise int) int {
	x := c.number(name, 1, float64(otherwise))
	if x != math.Trunc(x) {
		c.a.Failf("Invalid %s value", name)
	}
	return int(min(x, math.MaxInt32))
}

// checkShardRatio checks SHARD_K_RATIO. It has no effect, because each cluster shard sends all its K nearest.
func (c clause) checkShardRatio() {
	text, given := c.values["SHARD_K_RATIO"]
	switch ratio, ok := args.ParseFloat([]byte(text)); {
	case given && !ok:
		c.a.Failf("Invalid shard k ratio value '%s'", text)
	case given && (ratio <= 0 || ratio > 1):
		c.a.Failf("Invalid shard k ratio value: Shard k ratio must be greater than 0 and at most 1 (got %g)", ratio)
	}
}

// tune hands an option on to the vector query, which checks it.
func (h *hybrid) tune(attribute, value string) {
	if value != "" {
		h.tuning = append(h.tuning, query.Attribute{Name: attribute, Value: value})
	}
}

// yield consumes "YIELD_SCORE_AS name" if that comes next, and reports whether it did.
func (h *hybrid) yield(a *command.Args, score int) bool {
	if !a.Flag(yieldAs) {
		return false
	}
	if h.names[score] != "" {
		a.Failf("%s specified more than once", yieldAs)
	}
	a.Need("Missing argument value for " + yieldAs)
	h.names[score] = string(a.Next())
	return true
}

// parseQueryCount takes the number of queries, which is optional, and the word SEARCH.
func parseQueryCount(a *command.Args) {
	if a.Flag("search") {
		return
	}
	switch n := a.IntIn(1, math.MaxUint32, "Invalid subqueries count: expected an unsigned integer"); {
	case n != 2:
		a.Failf("FT.HYBRID currently supports only two subqueries")
	case !a.Flag("search"):
		a.Failf("SEARCH keyword is required")
	}
}

const errDialect = command.ReplyError("DIALECT is not supported in FT.HYBRID or any of its subqueries. " +
	"Please check the documentation on search-default-dialect configuration.")

func (f Commands) parseHybrid(c *command.Ctx, profiler *search.Profiler) (*hybrid, error) {
	a := command.NewArgs(c.Argv[2:])
	parseQueryCount(a)
	h := &hybrid{
		request:  f.svc.NewRequestFor(c, args.Value(a, "SEARCH")),
		plan:     f.newPlan(search.SettingMaxSearchResults, profiler),
		filter:   "*",
		k:        defaultHybridK,
		window:   defaultWindow,
		constant: defaultRRFConstant,
	}
	h.request.Dialect = max(h.request.Dialect, 2)
	h.request.Subqueries = subqueries
	h.request.Profiler = profiler
	h.plan.Prefixed = true

	for a.Err() == nil && !a.Flag("vsim") {
		switch {
		case h.yield(a, textScore):
		case a.Flag("scorer"):
			h.request.Scorer = string(args.Value(a, "SCORER"))
		case a.Flag("dialect"):
			a.Fail(errDialect)
		case a.More():
			a.Failf("Unknown argument `%s` in SEARCH", a.Peek())
		default:
			a.Failf("VSIM argument is required")
		}
	}
	h.parseVector(a)
	f.parseTail(a, h)
	return h, a.Err()
}

// parseTail takes all that follows the two queries.
func (f Commands) parseTail(a *command.Args, h *hybrid) {
	sorted := true
	for a.More() {
		switch {
		case a.Flag("combine"):
			h.parseCombine(a)
		case a.Flag("nosort"):
			sorted = false
		case !h.request.Valkey && a.Flag("dialect"):
			a.Fail(errDialect)
		case a.Flag("explainscore"):
			h.format.scores, h.format.explanations = true, true
		case a.Flag("withcursor"):
			h.cursor = f.parseCursor(a)
		case !h.plan.ParseStep(a) && !h.request.ParseOption(a):
			a.Failf("%s: Unknown argument", a.Peek())
		}
	}
	switch {
	case !sorted && h.plan.Sorted():
		a.Failf("NOSORT is not allowed with SORTBY")
	case h.format.explanations && h.plan.Grouped:
		a.Failf("EXPLAINSCORE is not supported with GROUPBY")
	case h.format.explanations && h.cursor != nil: // EXPLAINSCORE explains the fusion, which cursors skip
		a.Failf("EXPLAINSCORE is not supported with WITHCURSOR")
	}

	h.format.follow(h.request)
	h.plan.Params = h.request.Params
	h.plan.WithCount = true
	if sorted && h.cursor == nil {
		h.plan.LimitByDefault()
	}
	h.plan.Finish(h.plan.Rows)
}

// parseVector takes the section VSIM. Without KNN or RANGE, the clause stays empty, and so gives all defaults.
func (h *hybrid) parseVector(a *command.Args) {
	field, ok := bytes.CutPrefix(args.Value(a, "VSIM"), []byte("@"))
	if !ok {
		a.Failf("Missing @ prefix for vector field name")
	}
	h.field = string(field)
	h.vector = args.Value(a, "VSIM")

	var c clause
	if a.Flag("knn") {
		c = parseClause(a, "KNN", "K", "EF_RUNTIME", "SHARD_K_RATIO", yieldAs)
		c.require("K")
	} else if a.Flag("range") {
		h.ranged = true
		c = parseClause(a, "RANGE", "RADIUS", "EPSILON", yieldAs)
		c.require("RADIUS")
	}
	h.k = c.count("K", h.k)
	c.count("EF_RUNTIME", 1)
	c.number("EPSILON", math.SmallestNonzeroFloat64, 1)
	c.checkShardRatio()
	h.radius = c.number("RADIUS", 0, 0)
	h.names[vectorScore] = c.values[yieldAs]
	h.tune("ef_runtime", c.values["EF_RUNTIME"])
	h.tune("epsilon", c.values["EPSILON"])
	h.yield(a, vectorScore)
	if a.Flag("filter") {
		h.parseFilter(a)
		h.yield(a, vectorScore)
	}
}

// policies maps each POLICY of FT.HYBRID to its name in the query language.
var policies = map[string]string{"ADHOC": "ADHOC_BF", "ADHOC_BF": "ADHOC_BF", "BATCHES": "BATCHES"}

// parseFilter takes "query" or "count query [POLICY p] [BATCH_SIZE n]".
func (h *hybrid) parseFilter(a *command.Args) {
	n := 1
	if isCount := len(a.Peek()) > 0 && len(bytes.Trim(a.Peek(), "0123456789")) == 0; isCount {
		n = int(args.Int(a, "FILTER", 1, math.MaxUint32))
	}
	h.filter = cmp.Or(strings.TrimSpace(string(args.Value(a, "FILTER"))), "*")
	c := parsePairs(a, "FILTER", n-1, []string{"POLICY", "BATCH_SIZE"})
	policy, known := policies[strings.ToUpper(c.values["POLICY"])]
	if c.has("POLICY") && !known {
		a.Failf("POLICY: Invalid value for argument")
	}
	h.tune("hybrid_policy", policy)
	h.tune("batch_size", c.values["BATCH_SIZE"])
}

// parseCombine takes the method of fusion: LINEAR, a weighted sum of the scores, or RRF, reciprocal rank fusion. The
// two weights must be given together.
func (h *hybrid) parseCombine(a *command.Args) {
	var c clause
	h.linear = a.Flag("linear")
	switch {
	case h.linear:
		c = parseClause(a, "LINEAR", "ALPHA", "BETA", "WINDOW", yieldAs)
		if c.has("ALPHA") && !c.has("BETA") {
			a.Failf("Missing value for BETA")
		} else if c.has("BETA") && !c.has("ALPHA") {
			a.Failf("Missing value for ALPHA")
		}
	case a.Flag("rrf"):
		c = parseClause(a, "RRF", "CONSTANT", "WINDOW", yieldAs)
	default:
		a.Failf("COMBINE: Invalid value for argument")
	}
	h.weights[textScore] = c.number("ALPHA", math.Inf(-1), defaultTextWeight)
	h.weights[vectorScore] = c.number("BETA", math.Inf(-1), defaultVectorWeight)
	h.window = c.count("WINDOW", h.window)
	h.constant = c.number("CONSTANT", 0, h.constant)
	h.names[fusedScore] = c.values[yieldAs]
	h.yield(a, fusedScore)
}
