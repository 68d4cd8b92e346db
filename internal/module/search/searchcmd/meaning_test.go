package searchcmd_test

import (
	"fmt"
	"maps"
	"math"
	"slices"
	"strconv"
	"strings"
	"testing"

	"sigrun/internal/testkit"
	"sigrun/internal/testkit/moduletest"
)

// These tests evaluate random queries on lists of words, with no code of the engine, and check the laws of logic.

// stems has the vocabulary, with the stems of Porter's algorithm.
var stems = map[string]string{
	"garden": "garden", "gardens": "garden", "gardening": "garden", "city": "citi", "cities": "citi",
	"walk": "walk", "walked": "walk", "town": "town", "lawn": "lawn", "river": "river", "rivers": "river",
}

var synonyms = []string{"city", "town"}

const articleSchema = `FT.CREATE i SCORE_FIELD score SCHEMA t TEXT WEIGHT 2 u TEXT NOSTEM g TAG INDEXMISSING n NUMERIC
	v VECTOR FLAT 6 TYPE FLOAT32 DIM 1 DISTANCE_METRIC L2`

// article is a document. Its key and its vector are its number.
type article struct {
	text  map[rune][]string // the words of the fields t and u
	tag   string            // "" if missing
	n     float64
	score float64
}

var fieldWeights = map[rune]float64{'t': 2, 'u': 1}

// frequency is the weighted count of a word, and whether it occurs in one of the fields.
func (a article) frequency(word, fields string) (f float64, inFields bool) {
	for field, words := range a.text {
		for _, w := range words {
			if w == word {
				f += fieldWeights[field]
				inFields = inFields || strings.ContainsRune(fields, field)
			}
		}
	}
	return f, inFields
}

// inflections counts the words of t that have a stem and differ from it.
func (a article) inflections(stem string) (f float64) {
	for _, w := range a.text['t'] {
		if w != stem && stems[w] == stem {
			f++
		}
	}
	return f
}

// positions returns where the fields have a word in any of its forms. They run on from t into u.
func (a article) positions(word, fields string) (all []int) {
	position := 0
	for _, field := range "tu" {
		for _, w := range a.text[field] {
			position++
			isSynonym := slices.Contains(synonyms, word) && slices.Contains(synonyms, w)
			isForm := w == word || field == 't' && stems[w] == stems[word] || isSynonym
			if isForm && strings.ContainsRune(fields, field) {
				all = append(all, position)
			}
		}
	}
	return all
}

func (a article) length() float64 { return float64(2*len(a.text['t']) + len(a.text['u'])) }

type library struct {
	moduletest.Rand
	t        *testing.T
	client   *testkit.Client
	articles []article
}

func newLibrary(t *testing.T, client *testkit.Client, seed int) *library {
	l := &library{Rand: moduletest.NewRand(uint64(seed)), t: t, client: client}
	client.MustDo("FLUSHALL")
	client.MustDo(disableTimeout...)
	client.MustDo(strings.Fields(articleSchema)...)
	client.MustDo(append([]string{"FT.SYNUPDATE", "i", "places"}, synonyms...)...)
	for k := range 40 {
		a := article{
			text:  map[rune][]string{'t': l.words(l.IntN(5)), 'u': l.words(l.IntN(3))},
			tag:   l.pick("", "ann-lee", "bob"),
			n:     float64(l.IntN(9)-4) / 4,
			score: moduletest.Pick(l.Rand, 1, 1, 1, 0.5),
		}
		l.articles = append(l.articles, a)
		l.put(k)
	}
	return l
}

func (l *library) put(k int) {
	a := l.articles[k]
	args := []string{"HSET", strconv.Itoa(k), "t", strings.Join(a.text['t'], " of the "),
		"u", strings.Join(a.text['u'], ", "), "n", fmt.Sprint(a.n), "score", fmt.Sprint(a.score),
		"v", floats(float32(k))}
	if a.tag != "" {
		args = append(args, "g", a.tag)
	}
	l.client.MustDo(args...)
}

func (l *library) pick(choices ...string) string { return moduletest.Pick(l.Rand, choices...) }

func (l *library) words(n int) (words []string) {
	for range n {
		words = append(words, l.pick(slices.Sorted(maps.Keys(stems))...))
	}
	return words
}

func (l *library) count(has func(article) bool) (n float64) {
	for _, a := range l.articles {
		if has(a) {
			n++
		}
	}
	return n
}

func (l *library) countWord(word string) float64 {
	return l.count(func(a article) bool {
		f, _ := a.frequency(word, "")
		return f > 0
	})
}

// bm25 is Okapi BM25 for a term that has the frequency f in a, and occurs in n articles.
func (l *library) bm25(a article, f, n float64) float64 {
	const k1, b = 1.2, 0.75
	all, totalLength := float64(len(l.articles)), 0.0
	for _, other := range l.articles {
		totalLength += other.length()
	}
	idf := math.Log(1 + (all-min(n, all)+0.5)/(min(n, all)+0.5))
	return idf * f * (k1 + 1) / (f + k1*(1-b+b*a.length()/(totalLength/all)))
}

// wordScore returns the score of an unstemmed word in a, if one of the fields has it.
func (l *library) wordScore(a article, word, fields string, n float64) float64 {
	if f, inFields := a.frequency(word, fields); inFields {
		return l.bm25(a, f, n)
	}
	return 0
}

// meaning is a query, with what it finds and how it scores that.
type meaning struct {
	query string
	finds func(article) bool
	score func(article) float64
}

func noScore(article) float64 { return 0 }

func (l *library) word(word, fields string) meaning {
	stem, hasSynonyms := stems[word], slices.Contains(synonyms, word)
	finds := func(a article) bool { return len(a.positions(word, fields)) > 0 }
	score := func(a article) float64 {
		sum := l.wordScore(a, word, fields, l.countWord(word))
		for _, w := range synonyms {
			if hasSynonyms {
				sum += l.wordScore(a, w, fields, l.countWord(synonyms[0])+l.countWord(synonyms[1]))
			}
		}
		if strings.Contains(fields, "t") {
			sum += l.bm25(a, a.inflections(stem), l.count(func(a article) bool { return a.inflections(stem) > 0 }))
			if stem != word {
				sum += l.wordScore(a, stem, "t", l.countWord(stem))
			}
		}
		return sum
	}
	return meaning{word, finds, score}
}

// phrase returns a phrase query, whose words must all be in the same one of the fields.
func (l *library) phrase(words []string, fields string) meaning {
	finds := func(a article) bool {
		return strings.ContainsFunc(fields, func(field rune) bool {
			return strings.Contains(" "+strings.Join(a.text[field], " ")+" ", " "+strings.Join(words, " ")+" ")
		})
	}
	score := func(a article) (sum float64) {
		for _, w := range words {
			sum += l.wordScore(a, w, "tu", l.countWord(w))
		}
		return sum
	}
	return meaning{`"` + strings.Join(words, l.pick(" ", " of the ")) + `"`, finds, score}
}

// in puts the fields before the query of m.
func (m meaning) in(fields string) meaning {
	m.query = "@" + fields + ":" + m.query
	return m
}

// near is two words, each in its own fields and at its own position, with at most slop others between them.
func (l *library) near(words, fields [2]string, slop int, inOrder bool) meaning {
	x, y := l.word(words[0], fields[0]).in(fields[0]), l.word(words[1], fields[1]).in(fields[1])
	finds := func(a article) bool {
		for _, i := range a.positions(words[0], fields[0]) {
			for _, j := range a.positions(words[1], fields[1]) {
				if i != j && max(i-j, j-i) <= slop+1 && (i < j || !inOrder) {
					return true
				}
			}
		}
		return false
	}
	query := fmt.Sprintf("((%s) (%s))=>{$slop: %d; $inorder: %t}", x.query, y.query, slop, inOrder)
	return meaning{query, finds, func(a article) float64 { return x.score(a) + y.score(a) }}
}

func (l *library) fields() string { return l.pick("t", "u", "t|u") }

func (l *library) leaf() meaning {
	word := l.words(1)[0]
	switch l.IntN(8) {
	case 0:
		return l.word(word, "tu")
	case 1:
		m := l.word(word, "tu")
		return meaning{word + "=>{$weight: 5}", m.finds, func(a article) float64 { return 5 * m.score(a) }}
	case 2, 3:
		fields := l.fields()
		return l.word(word, fields).in(fields)
	case 4:
		return l.phrase(l.words(1+l.IntN(2)), "tu")
	case 5:
		finds := func(a article) bool { return a.tag == "ann-lee" }
		score := func(a article) float64 { return l.bm25(a, 1, l.count(finds)) }
		return meaning{l.pick(`@g:{ann\-lee}`, "@g:{$plain}", "@g:{$escaped}"), finds, score}
	case 6:
		return meaning{"ismissing(@g)", func(a article) bool { return a.tag == "" }, noScore}
	}
	bounds := map[string]float64{"-.5": -0.5, "- .25": -0.25, "0.": 0, ".25": 0.25, "+.5": 0.5, ".075e1": 0.75}
	bound := l.pick(slices.Sorted(maps.Keys(bounds))...)
	query := fmt.Sprintf(l.pick("@n:[-inf %s]", "@n<=%s"), bound)
	return meaning{query, func(a article) bool { return a.n <= bounds[bound] }, noScore}
}

// scoreIfFound is what m adds to the score of an article.
func (m meaning) scoreIfFound(a article) float64 {
	if m.finds(a) {
		return m.score(a)
	}
	return 0
}

func (l *library) query(depth int) meaning {
	if depth == 0 {
		return l.leaf()
	}
	x, y := l.query(depth-1), l.query(l.IntN(depth))
	sum := func(a article) float64 { return x.scoreIfFound(a) + y.scoreIfFound(a) }
	both := func(a article) bool { return x.finds(a) && y.finds(a) }
	either := func(a article) bool { return x.finds(a) || y.finds(a) }
	onlyX := func(a article) bool { return x.finds(a) && !y.finds(a) }
	triple := func(a article) float64 { return 3 * sum(a) }
	m := moduletest.Pick(l.Rand,
		meaning{"(%s) (%s)", both, sum},
		meaning{"(%s) | (%s)", either, sum},
		meaning{"(%s) -(%s)", onlyX, x.score},
		meaning{"(%s) ~(%s)", x.finds, sum},
		meaning{"((%s) | (%s) | missing=>{$weight: 9})", either, sum},
		meaning{"((((%s) | (%s))=>{$weight: 1}) | missing)=>{$weight: 3.}", either, triple},
		meaning{"(((%s) | missing)=>{$weight: 0}) | (%s)", either, y.scoreIfFound},
	)
	m.query = fmt.Sprintf(m.query, x.query, y.query)
	return m
}

// search returns the scores by key.
func (l *library) search(query string, options ...string) map[int]float64 {
	l.t.Helper()
	args := []string{"FT.SEARCH", "i", query, "DIALECT", "2", "NOCONTENT", "WITHSCORES", "LIMIT", "0", "99",
		"PARAMS", "8", "plain", "Ann-Lee", "escaped", `ann\-lee`, "stop", "The", "origin", floats(0)}
	reply := l.client.MustDo(append(args, options...)...)
	scores := map[int]float64{}
	for hit := range slices.Chunk(reply.Elems[1:], 2) {
		k, _ := strconv.Atoi(hit[0].Text)
		scores[k], _ = strconv.ParseFloat(hit[1].Text, 64)
	}
	return scores
}

// find returns a bit for each key.
func (l *library) find(format string, a ...any) (set uint64) {
	l.t.Helper()
	for k := range l.search(fmt.Sprintf(format, a...)) {
		set |= 1 << k
	}
	return set
}

// isNear allows a small relative error, because the engine's constants have single precision.
func isNear(x, y float64) bool { return math.Abs(x-y) <= 1e-6*math.Abs(y) }

func TestQueriesMeanWhatTheySay(t *testing.T) {
	client := testkit.StartSigrun(t).Dial(t)
	for seed := range testkit.Cases(2, 20) {
		l := newLibrary(t, client, seed)
		for range 100 {
			m := l.query(l.IntN(4))
			want, best := map[int]float64{}, 0.0
			for k, a := range l.articles {
				if m.finds(a) {
					want[k] = a.score * m.score(a)
					best = max(best, want[k])
				}
			}
			check := func(query string, scale func(float64) float64, options ...string) {
				got := l.search(query, options...)
				if !maps.EqualFunc(got, want, func(g, w float64) bool { return g == w || isNear(g, scale(w)) }) {
					t.Fatalf("seed %d: %s %s finds\n%v, want before scaling\n%v", seed, query, options, got, want)
				}
			}
			same := func(x float64) float64 { return x }
			check(m.query, same)
			check("("+m.query+")=>[KNN 99 @v $origin]", same)
			check(m.query, func(x float64) float64 { return x / best }, "SCORER", "BM25STD.NORM")
			check(m.query, func(x float64) float64 { return math.Tanh(x / 7) },
				"SCORER", "BM25STD.TANH", "BM25STD_TANH_FACTOR", "7")
		}
	}
}

// checkFinds compares what a query finds with its meaning: by itself, negated, and as a filter.
func (l *library) checkFinds(m meaning, options ...string) {
	l.t.Helper()
	for _, format := range []string{"%s", "-(%s)", "(%s)=>[KNN 99 @v $origin]"} {
		query := fmt.Sprintf(format, m.query)
		scores := l.search(query, options...)
		for k, a := range l.articles {
			isNegated := format[0] == '-'
			if _, found := scores[k]; found != (m.finds(a) != isNegated) {
				l.t.Fatalf("%s %s on t %q and u %q: found = %t, want %t",
					query, options, a.text['t'], a.text['u'], found, !found)
			}
		}
	}
}

func TestPositionsBelongToFields(t *testing.T) {
	client := testkit.StartSigrun(t).Dial(t)
	for seed := range testkit.Cases(1, 10) {
		l := newLibrary(t, client, seed)
		// With so few words, most documents have them in both fields.
		garden := func() string { return l.pick("garden", "gardens") }
		town := func() string { return l.pick(synonyms...) }
		text := func(length int) (words []string) {
			for range length {
				words = append(words, l.pick(garden(), town()))
			}
			return words
		}
		for k := range l.articles {
			l.articles[k].text = map[rune][]string{'t': text(l.IntN(6)), 'u': text(l.IntN(6))}
			l.put(k)
		}
		for range 30 {
			words, fields, only := text(2+l.IntN(2)), l.fields(), l.pick("t", "u")
			l.checkFinds(l.phrase(words, "tu"))
			l.checkFinds(l.phrase(words, fields).in(fields))
			l.checkFinds(l.phrase(words, only), "INFIELDS", "1", only)

			pair, slop, inOrder := [2]string{garden(), town()}, l.IntN(2), l.IntN(2) == 0
			l.checkFinds(l.near(pair, [2]string{fields, l.fields()}, slop, inOrder))
			alike := [2]string{garden(), garden()} // both clauses match some of the same positions
			l.checkFinds(l.near(alike, [2]string{fields, l.fields()}, slop, inOrder))
			plain := l.near(pair, [2]string{only, only}, slop, true)
			plain.query = pair[0] + " " + pair[1]
			l.checkFinds(plain, "INFIELDS", "1", only, "SLOP", strconv.Itoa(slop), "INORDER")
		}
	}
}

// anyQuery also has clauses that the evaluator does not know.
func (l *library) anyQuery() string {
	w := l.words(2)
	return l.pick(l.query(l.IntN(3)).query, l.leaf().query, w[0][:3]+"*", "%"+w[0]+"%", "w'*"+w[0][2:]+"'", "~"+w[0],
		"-"+w[0], fmt.Sprintf("(%s %s)=>{$slop: %d; $inorder: %d}", w[0], w[1], l.IntN(2), l.IntN(2)))
}

func TestLawsOfQueries(t *testing.T) {
	client := testkit.StartSigrun(t).Dial(t)
	for seed := range testkit.Cases(2, 20) {
		l := newLibrary(t, client, seed)
		all := l.find("*")
		for range 50 {
			x, y, z, w := l.anyQuery(), l.anyQuery(), l.pick(l.anyQuery(), "the", "-the", "~(of the)"), l.words(3)
			inX, inY, inZ := l.find("%s", x), l.find("%s", y), l.find("%s", z)
			const isClose = "(%s %s %s)=>{$slop: 0}"
			for law, sides := range map[string][2]uint64{
				"partition":       {l.find("-(%s)", z), all &^ inZ},
				"double negation": {l.find("-(-(%s))", z), inZ},
				"filter":          {l.find("(%s)=>[KNN 99 @v $origin]", z), inZ},
				"intersection":    {l.find("(%s) (%s)", x, y), inX & inY},
				"union":           {l.find("(%s) | (%s)", x, y), inX | inY},
				"De Morgan, and":  {l.find("-((%s) (%s))", x, z), l.find("(-(%s)) | (-(%s))", x, z)},
				"De Morgan, or":   {l.find("-((%s) | (%s))", x, z), l.find("(-(%s)) (-(%s))", x, z)},
				"optional":        {l.find("(%s) ~(%s)", x, z), inX},
				"optional, close": {l.find(isClose, w[0], w[1], "~"+w[2]), l.find(isClose, w[0], w[1], "")},
				"parameter":       {l.find("$stop %s", w[0]), l.find("the %s", w[0])},
				"all fields":      {l.find("%s", w[0]), l.find("@t:%s | @u:%[1]s", w[0])},
			} {
				if sides[0] != sides[1] {
					t.Fatalf("seed %d, %s: got %b and %b, want equal sets\nx = %s\ny = %s\nz = %s\nwords %s",
						seed, law, sides[0], sides[1], x, y, z, w)
				}
			}
		}
	}
}

func TestScoresAreFinite(t *testing.T) {
	const scorers = "TFIDF TFIDF.DOCNORM BM25 BM25STD BM25STD.NORM BM25STD.TANH DISMAX DOCSCORE"
	l := &library{t: t, client: testkit.StartSigrun(t).Dial(t)}
	moduletest.Converse(t, l.client, `FT.CONFIG SET TIMEOUT 0
		FT.CREATE i SCORE_FIELD score SCHEMA t TEXT g TAG n NUMERIC; HSET 1 n 1 g x`)
	for _, more := range []string{"PING", "HSET 2 t fox score inf; HSET 3 t fox score -1e300; HSET 4 t fox score 0"} {
		moduletest.Converse(t, l.client, more)
		for scorer := range strings.FieldsSeq(scorers) {
			for _, query := range []string{"*", "@g:{x}", "@n:[1 1]", "~fox", "-dog", "~(fox=>{$weight: inf})"} {
				scores := l.search(query, "SCORER", scorer)
				if _, found := scores[1]; !found {
					t.Errorf("%s with %s misses the document without text", query, scorer)
				}
				for k, score := range scores {
					if math.IsInf(score, 0) || math.IsNaN(score) {
						t.Errorf("%s with %s gives %v to document %d, want a finite score", query, scorer, score, k)
					}
				}
			}
		}
	}
}
