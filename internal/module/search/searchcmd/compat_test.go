package searchcmd_test

import (
	"encoding/binary"
	"encoding/json"
	"fmt"
	"math"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"

	"sigrun/internal/testkit"
	"sigrun/internal/testkit/moduletest"
)

// newerInfo has the names that Redis 8 has added to FT.INFO.
var newerInfo = []string{"indexes_all", "ef_runtime", "index_total_internal", "background indexing status"}

// outline shows a reply without newerInfo, and without the values that follow the names for which varies holds.
func outline(r testkit.Reply, varies func(name string) bool) string {
	out := string(r.Kind) + r.Text + "["
	for i, e := range r.Elems {
		if slices.Contains(newerInfo, e.Text) || i > 0 && slices.Contains(newerInfo, r.Elems[i-1].Text) {
			continue
		}
		if i > 0 && varies(r.Elems[i-1].Text) {
			e.Text = ""
		}
		out += outline(e, varies)
	}
	return out + "]"
}

func sameExcept(parts string) func([]string, testkit.Reply, testkit.Reply) bool {
	varies := func(name string) bool {
		name = strings.ToLower(name) + "$"
		return slices.ContainsFunc(strings.Fields(parts), func(part string) bool {
			return strings.Contains(name, part)
		})
	}
	return func(_ []string, peer, ours testkit.Reply) bool { return outline(peer, varies) == outline(ours, varies) }
}

// sameFields compares replies whose documents may list their fields in any order, and whose
// scores may differ by rounding.
func sameFields(_ []string, peer, ours testkit.Reply) bool {
	var show func(r testkit.Reply, depth int) string
	show = func(r testkit.Reply, depth int) string {
		if f, err := strconv.ParseFloat(r.Text, 64); err == nil && (depth == 1 || r.Kind == testkit.Double) {
			r.Text = fmt.Sprintf("%.11g", f)
		}
		var parts []string
		for pair := range slices.Chunk(r.Elems, 2) {
			parts = append(parts, show(pair[0], depth+1)+show(pair[len(pair)-1], depth+1))
		}
		if depth > 0 && len(r.Elems) > 0 && r.Elems[0].Kind == testkit.Bulk {
			slices.Sort(parts)
		}
		return fmt.Sprint(r.Kind, r.Text, parts)
	}
	return show(peer, 0) == show(ours, 0)
}

// disableTimeout keeps a stalled machine from timing a query out.
var disableTimeout = []string{"FT.CONFIG", "SET", "TIMEOUT", "0"}

var searchSuite = moduletest.Suite{Rules: []moduletest.Rule{
	missingIndexRule,
	{
		Commands: "FT.INFO",
		Why:      "Sizes, times and counters describe each server's own structures.",
		Same: sameExcept("_mb _avg time blocks num_records num_terms max_doc_id uses indexing$ percent total_ " +
			"collected cleaning dialect_"),
	},
	{
		Commands: "FT.SEARCH",
		Why:      "The peer lists fields in the order of the first result, and adds scores in another order.",
		Same:     sameFields,
	},
	{
		Commands: "FT.SYNDUMP",
		Why:      "The peer's order is that of a hash table.",
		Same: func(_ []string, peer, ours testkit.Reply) bool {
			wrap := func(r testkit.Reply) testkit.Reply { return testkit.Reply{Elems: []testkit.Reply{r}} }
			return sameFields(nil, wrap(peer), wrap(ours))
		},
	},
	{
		Commands: "FT.CREATE",
		Why:      "Errors name commands in lower case.",
		Same: func(_ []string, peer, ours testkit.Reply) bool {
			return strings.HasPrefix(peer.Text, "ERR wrong number") && strings.EqualFold(peer.Text, ours.Text)
		},
	},
}}

func TestScripts(t *testing.T) { searchSuite.Scripts(t, "testdata/search*.txt") }

// corpus makes a random schema, documents and queries.
type corpus struct {
	moduletest.Rand
	json    bool
	noStem  bool // the field u has NOSTEM
	vectors bool // the documents have a vector field
	dialect int
}

var vocabulary = strings.Fields(`run runs running runner walk walked walking house houses mouse hello help world word
	city cities blue x9`)

func (c corpus) pick(choices ...string) string { return moduletest.Pick(c.Rand, choices...) }

func (c corpus) word() string { return moduletest.Pick(c.Rand, vocabulary...) }
func (c corpus) tag() string {
	return c.pick("red", "Red", "green", "grey", "blue", "t1")
}

// twoWords returns two words with different stems.
func (c corpus) twoWords() string {
	i := c.IntN(len(vocabulary))
	return vocabulary[i] + " " + vocabulary[(i+4+c.IntN(8))%len(vocabulary)]
}

func (c corpus) some(most int, one func() string) []string {
	list := make([]string, 1+c.IntN(most))
	for i := range list {
		list[i] = one()
	}
	return list
}

func (c corpus) sentence() string {
	next := func() string { return c.pick(" ", " ", ", ", " the ", "-") + c.word() }
	return c.word() + strings.Join(c.some(7, next), "")
}

// texts returns the field t, and up to two values for u. The peer does not keep positions by field. It finds a phrase
// that runs from t into u, and takes one in u for one in t if t has its words too. So t ends with words that no query
// has, and shares at most one with u. TestPositionsBelongToFields covers the other documents.
func (c corpus) texts() (t string, u []string) {
	for {
		t, u = c.sentence(), c.some(2, c.sentence)
		shared := 0
		for _, word := range vocabulary {
			if hasWord(t, word) && hasWord(strings.Join(u, " "), word) {
				shared++
			}
		}
		if shared <= 1 {
			return t + " q1 q2 q3", u
		}
	}
}

func hasWord(text, word string) bool {
	return slices.Contains(strings.FieldsFunc(text, func(r rune) bool { return strings.ContainsRune(" ,-", r) }), word)
}

func (c corpus) create() []string {
	line := "FT.CREATE i ON HASH SKIPINITIALSCAN SCHEMA"
	for _, field := range []string{
		"t TEXT" + c.pick("", " WEIGHT 3", " SORTABLE"),
		"u TEXT" + map[bool]string{true: " NOSTEM"}[c.noStem],
		"g TAG INDEXMISSING" + c.pick("", " CASESENSITIVE", " SORTABLE"),
		"n NUMERIC" + c.pick("", " SORTABLE"),
		"l GEO",
		"k NUMERIC",
		"v VECTOR " + c.pick("FLAT 6", "HNSW 8 EF_RUNTIME 100") + " TYPE FLOAT32 DIM 2 DISTANCE_METRIC L2",
	} {
		if c.json {
			line = strings.Replace(line, "HASH", "JSON", 1) + " $." + field[:1] + " AS"
		}
		line += " " + field
	}
	return strings.Fields(line)
}

func floats(v ...float32) string {
	var b []byte
	for _, x := range v {
		b = binary.LittleEndian.AppendUint32(b, math.Float32bits(x))
	}
	return string(b)
}

// put writes document k. No two vectors are equally far from the origin.
func (c corpus) put(k int) []string {
	key, tags, x := fmt.Sprint("d", k), c.some(3, c.tag), float32(k*7%31)
	t, u := c.texts()
	doc := map[string]any{
		"t": t,
		"u": u[0],
		"g": strings.Join(tags, ", "),
		"n": float64(c.IntN(20)-5) / 2,
		"l": fmt.Sprintf("%d,%d", c.IntN(4), c.IntN(4)),
		"k": k,
		"v": floats(x, 1),
	}
	if c.json {
		doc["g"], doc["u"], doc["v"] = tags, u, []float32{x, 1}
	}
	delete(doc, c.pick("u", "g", "n", "l", "v", "", ""))
	if !c.vectors {
		delete(doc, "v")
	}
	if c.json {
		text, _ := json.Marshal(doc)
		return []string{"JSON.SET", key, "$", string(text)}
	}
	args := []string{"HSET", key}
	for name := range strings.SplitSeq("tugnlkv", "") {
		if v, ok := doc[name]; ok {
			args = append(args, name, fmt.Sprint(v))
		}
	}
	return args
}

func (c corpus) text() string {
	w := c.word()
	return c.pick(w, w, w, c.twoWords(), "("+w+"|"+c.word()+")",
		`"`+w+`"`, `"`+c.twoWords()+`"`,
		w[:2]+"*", "*"+c.pick("ing", "orl*"),
		"%"+c.pick("helo", "wold", "blu")+"%")
}

func (c corpus) clause() string {
	lo := c.IntN(8) - 3
	all := []string{
		c.text(), c.text(),
		c.pick("@t:", "@u:", "@t|u:") + c.text(),
		"(@g:{" + strings.Join(c.some(3, c.tag), " | ") + "})",
		"(@g:{gr*})",
		fmt.Sprintf("@n:[%s%d %s]", c.pick("", "("), lo, c.pick("+inf", fmt.Sprint(lo+1), fmt.Sprint("(", lo+3))),
		fmt.Sprintf("@t:(%s)=>{$slop:%d;$inorder:%d}",
			c.pick("hello world", "blue help", "word runner x9"), c.IntN(3), c.IntN(2)),
		fmt.Sprintf("@l:[%d 1 %d km]", c.IntN(4), 50+90*c.IntN(3)),
	}
	if c.dialect > 1 {
		all = append(all, "(@k:[0 99] ismissing(@g))", "w'h?l*'",
			fmt.Sprint("@n", c.pick("==", "!=", "<", ">="), lo),
			"$w", "@v:[VECTOR_RANGE 99 $b]")
	}
	return moduletest.Pick(c.Rand, all...)
}

var hasUnstemmedClause = regexp.MustCompile(`(^| )[-~]\D|KNN`).MatchString

func (c corpus) args(command, query, options string) []string {
	args := []string{command, "i", query, "DIALECT", strconv.Itoa(c.dialect)}
	args = append(args, "PARAMS", "4", "w", "Houses", "b", floats(0, 0))
	return append(args, strings.Fields(options)...)
}

// ask compares a query. The peer stems words for a field with NOSTEM, and does not under a negation, an optional clause
// or KNN. TestQueriesMeanWhatTheySay covers those stems.
func (c corpus) ask(p *moduletest.Pair, command, query, options string) {
	p.T.Helper()
	if c.noStem || hasUnstemmedClause(query) {
		options += " VERBATIM"
	}
	p.Do(c.args(command, query, options)...)
}

// found is the set of the documents in a reply.
func found(r testkit.Reply) (set uint32) {
	for k := range 32 {
		if strings.Contains(string(r.Raw), fmt.Sprintf("\nd%d\r", k)) {
			set |= 1 << k
		}
	}
	return set
}

// combine checks a nested query against the peer's answers to its single clauses. The peer's own
// answer to the whole sometimes contradicts those.
func (c corpus) combine(p *moduletest.Pair, depth int) (query string, want uint32) {
	const options = "VERBATIM SORTBY k NOCONTENT LIMIT 0 99"
	if depth == 0 {
		query = c.clause()
		return query, found(p.Do(c.args("FT.SEARCH", query, options)...))
	}
	a, inA := c.combine(p, c.IntN(depth))
	b, inB := c.combine(p, depth-1)
	op := c.IntN(3)
	query = fmt.Sprintf("(%s) %s(%s)", a, []string{"", "| ", "-"}[op], b)
	want = []uint32{inA & inB, inA | inB, inA &^ inB}[op]
	if got := found(p.Ours.MustDo(c.args("FT.SEARCH", query, options)...)); got != want {
		p.T.Fatalf("%s in dialect %d finds %b, want %b", query, c.dialect, got, want)
	}
	return query, want
}

func TestSearchStream(t *testing.T) {
	searchSuite.Stream(t, 6, func(p *moduletest.Pair, r moduletest.Rand) {
		c := corpus{Rand: r, json: r.IntN(2) == 0, noStem: r.IntN(3) == 0}
		p.Do(disableTimeout...)
		p.Do(c.create()...)
		for k := range 30 {
			p.Do(c.put(k)...)
		}
		for range 20 {
			c.dialect = 1 + c.IntN(3)
			twoClauses := c.pick("", "-", "~") + c.clause() + c.pick(" ", " | ", " -") + c.clause()
			twoClauses = strings.ReplaceAll(twoClauses, "-@n!=", "-@n==") // the peer keeps a double negation
			c.ask(p, "FT.EXPLAIN", twoClauses+c.pick("", " "+c.word()), "")
			// The peer has another b in BM25STD, and its TFIDF counts a vector as a word.
			scored := "NOCONTENT WITHSCORES SCORER " + c.pick("TFIDF", "TFIDF.DOCNORM", "BM25 SORTBY k", "DISMAX")
			c.ask(p, "FT.SEARCH", c.word(), scored)
			// In an intersection, the peer overlooks some forms of a word. Hence VERBATIM.
			c.ask(p, "FT.SEARCH", c.pick("*", c.twoWords(), `"`+c.twoWords()+`"`,
				c.word()+" ~"+c.word(), "@g:{red} "+c.word(), "help|mouse"),
				"VERBATIM "+scored)
		}
		c.vectors = true
		for k := range 30 {
			p.Do(c.put(k)...)
		}
		for range 40 {
			c.dialect = 1 + c.IntN(3)
			k := c.IntN(30)
			p.Do(moduletest.Pick(r, c.put(k), c.put(k), []string{"DEL", fmt.Sprint("d", k)})...)
			c.combine(p, 2)
			c.ask(p, "FT.SEARCH", c.word(), "SORTBY k NOCONTENT "+c.pick("FILTER n 0 (4", "GEOFILTER l 1 1 90 mi"))
			c.ask(p, "FT.SEARCH", c.clause(),
				"SORTBY k NOCONTENT LIMIT 0 99 "+c.pick("", "INFIELDS 1 u", "INKEYS 3 d1 d2 d3"))
			c.ask(p, "FT.SEARCH", c.clause(), "SORTBY "+c.pick("n", "t DESC", "n DESC", "k")+" LIMIT 1 3 "+
				c.pick("", "RETURN 3 g n t", "WITHSORTKEYS NOCONTENT"))
			c.dialect = 2
			c.ask(p, "FT.SEARCH", "("+c.clause()+")=>[KNN 3 @v $b AS d]", "SORTBY d RETURN 1 d")
		}
	})
}
