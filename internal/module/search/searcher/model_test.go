package searcher

import (
	"bytes"
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"testing"

	"sigrun/internal/base/clock"
	"sigrun/internal/base/rng"
	"sigrun/internal/datatype/hash"
	"sigrun/internal/ds/dict"
	"sigrun/internal/ds/vec"
	"sigrun/internal/memory/budget"
	"sigrun/internal/module/search/index"
	"sigrun/internal/module/search/query"
	"sigrun/internal/module/search/schema"
	"sigrun/internal/storage/value"
	"sigrun/internal/sys/offheap"
	"sigrun/internal/testkit"
	"sigrun/internal/testkit/heaptest"
)

// record is a document of the model. Its vector is its number, which is also its key.
type record struct {
	t, u []string
	tag  string // "" if missing
	n    int

	score  string          // "" for the default
	expiry clock.UnixMilli // 0 for none
}

type model struct {
	testing.TB
	random   *rng.Source
	heap     *offheap.Heap
	index    *index.Index
	snapshot index.Snapshot // the snapshot that queries read
	docs     map[int]record
}

const modelKeys = 600

func newModel(t testing.TB, seed uint64) *model {
	m := &model{TB: t, random: rng.New(seed), heap: heaptest.NewLoose(t), docs: map[int]record{}}
	m.renew()
	for range modelKeys {
		m.change()
	}
	return m
}

// renew makes an empty index, which must give back all of its memory in the end.
func (m *model) renew() {
	const definition = `SCORE_FIELD score SCHEMA t TEXT PHONETIC dm:en u TEXT g TAG INDEXMISSING n NUMERIC l GEO
		s GEOSHAPE v VECTOR FLAT 6 TYPE FLOAT32 DIM 1 DISTANCE_METRIC L2`
	s, err := schema.Parse("i", bytes.Fields([]byte(definition)))
	testkit.NoError(m, err)
	x := index.New(m.heap.Space(), s, index.AnalyzerOptions{MinStem: 4, MinPhonetic: 9}, func(int64) {}, nil)
	m.index = x
	m.Cleanup(func() {
		m.snapshot.Close() // a failure may have left it open
		x.Lock()
		defer x.Unlock()
		for !x.Free() {
		}
		if used := x.Heap.Used(); used != 0 {
			m.Errorf("%d bytes have leaked", used)
		}
	})
}

func (m *model) intN(n int) int { return int(m.random.Uint64n(uint64(n))) }
func (m *model) word() string   { return fmt.Sprint("w", m.intN(1<<m.intN(9))) }

func (m *model) put(k int) {
	d, h := m.docs[k], hash.New(m.heap)
	for name, text := range map[string]string{
		"t":     strings.Join(d.t, " "),
		"u":     strings.Join(d.u, " "),
		"g":     d.tag,
		"n":     fmt.Sprint(d.n),
		"score": d.score,
		"v":     string(vec.Float32.Append(nil, float64(k))),
	} {
		if text != "" {
			h.Set(&value.Limits{}, []byte(name), []byte(text), hash.NoExpiry)
		}
	}
	shape := dict.Shape{Kind: h.Kind, Expiry: cmp.Or(d.expiry, -1)}
	ref, word := dict.NewRecord(m.heap, offheap.Records, shape, fmt.Append(nil, k))
	dict.PutWord(word, h.Word)
	m.index.Lock()
	defer m.index.Unlock()
	o := value.Object{Heap: m.heap, Rec: dict.At(m.heap, ref)}
	m.index.Put(o, 0, index.MemoryLimit{Kept: 1 << 20, Peak: 1 << 20})
	h.Free()
}

func (m *model) remove(k int) {
	delete(m.docs, k)
	m.index.Lock()
	defer m.index.Unlock()
	m.index.Delete(fmt.Append(nil, k))
}

func (m *model) change() {
	k := m.intN(modelKeys)
	if m.intN(4) == 0 {
		m.remove(k)
		return
	}
	m.docs[k] = record{
		t:   []string{m.word(), m.word(), m.word()},
		u:   []string{m.word()},
		tag: []string{"", m.word()}[m.intN(2)],
		n:   m.intN(100),
	}
	m.put(k)
}

// busyFile lets the index change between the slices of a save.
type busyFile struct {
	bytes.Buffer
	*model
}

func (f *busyFile) Write(p []byte) (int, error) {
	for range 20 {
		f.change()
	}
	return f.Buffer.Write(p)
}

// restart saves under writes, and loads for the data from before or after them.
func (m *model) restart() {
	file, before := busyFile{model: m}, maps.Clone(m.docs)
	_, err := m.index.Save(&file)
	testkit.NoError(m, err)
	m.renew()
	if m.intN(2) == 0 {
		m.docs = before
	}
	size := int64(file.Len())
	if m.index.Load(bytes.NewReader(file.Bytes()[:m.intN(file.Len())]), size, nil) == nil {
		m.Fatal("a part of the content was taken for all of it")
	}
	m.renew()
	testkit.NoError(m, m.index.Load(&file, size, nil))
	m.index.BeginReconcile()
	for _, k := range slices.Sorted(maps.Keys(m.docs)) {
		m.put(k)
	}
	m.index.Lock()
	defer m.index.Unlock()
	m.index.Prune()
}

// clause returns a random query and what it means.
func (m *model) clause(depth int) (string, func(record) bool) {
	if depth > 0 {
		a, inA := m.clause(m.intN(depth))
		b, inB := m.clause(depth - 1)
		op := m.intN(4)
		return fmt.Sprintf("(%s) %s(%s)", a, []string{"", "|", "-", "~"}[op], b), func(d record) bool {
			a, b := inA(d), inB(d)
			return []bool{a && b, a || b, a && !b, a}[op]
		}
	}
	w, phrase, lo, width := m.word(), m.word()+" "+m.word(), m.intN(100), m.intN(60)
	has := func(part string) func(record) bool {
		in := func(field []string) bool { return strings.Contains(" "+strings.Join(field, " ")+" ", part) }
		return func(d record) bool { return in(d.t) || in(d.u) }
	}
	switch m.intN(7) {
	case 0:
		return w, has(" " + w + " ")
	case 1:
		return w + "*", has(" " + w)
	case 2:
		return `"` + phrase + `"`, has(" " + phrase + " ")
	case 3:
		return "@u:" + w, func(d record) bool { return d.u[0] == w }
	case 4:
		return "@g:{w0|" + w + "*}", func(d record) bool { return d.tag == "w0" || strings.HasPrefix(d.tag, w) }
	case 5:
		return "ismissing(@g)", func(d record) bool { return d.tag == "" }
	}
	return fmt.Sprintf("@n:[(%d %d]", lo, lo+width), func(d record) bool { return lo < d.n && d.n <= lo+width }
}

func (m *model) run(text string, dialect int, expired func() bool) (*Matches, error) {
	params := map[string][]byte{"b": make([]byte, 4), "s": []byte("POINT(1 1)"), "n": []byte("2")}
	q, err := query.Parse(text, m.index.Schema(), &query.Options{Dialect: dialect, Params: params}, nil)
	if err != nil {
		return nil, err
	}
	query.Explain(q, m.index.Schema(), nil)
	time := new(budget.Budget)
	time.SetDeadline(expired)
	return Run(q, &Options{
		Index:         &m.snapshot,
		Arena:         new(Arena),
		Time:          time,
		Fields:        schema.AllFields,
		Slop:          query.AnySlop,
		MaxExpansions: 1e4,
		Scorer:        Scorer(len(text) % 8),
	})
}

func never() bool { return false }

// find returns the keys, and checks that going back to a match gives the same score.
func (m *model) find(text string, expired func() bool) (keys []int) {
	found, err := m.run(text, 2, expired)
	testkit.NoError(m, err)
	scores := map[uint64]float64{}
	for found.Next() {
		k, _ := strconv.Atoi(string(found.Doc().Key()))
		keys, scores[found.Doc().ID()] = append(keys, k), found.Score()
	}
	for _, id := range slices.Backward(slices.Sorted(maps.Keys(scores))) {
		found.Revisit(id, true)
		if found.Score() != scores[id] && !found.options.Time.Spent() {
			m.Fatalf("%s: the score %v has become %v", text, scores[id], found.Score())
		}
	}
	slices.Sort(keys)
	return keys
}

func (m *model) check() {
	m.snapshot.Open(m.index)
	defer m.snapshot.Close()
	testkit.NoError(m, m.index.Check())
	text, matches := m.clause(m.intN(4))
	m.checkCollect(text, m.options(pick(m, TFIDF, BM25Std)))
	all := slices.Sorted(maps.Keys(m.docs))
	want := slices.DeleteFunc(slices.Clone(all), func(k int) bool { return !matches(m.docs[k]) })
	for text, want := range map[string][]int{
		text:                            want,
		"(" + text + ")=>[KNN 5 @v $b]": want[:min(5, len(want))],
		"*=>[KNN 999 @v $b]":            all,
	} {
		if got := m.find(text, never); !slices.Equal(got, want) {
			m.Fatalf("%s finds\n%v, want\n%v", text, got, want)
		}
	}
	for _, k := range m.find(text, func() bool { return true }) {
		if !matches(m.docs[k]) {
			m.Fatalf("%s finds %d when it runs out of time", text, k)
		}
	}
}

func FuzzModel(f *testing.F) {
	f.Add(uint64(1))
	f.Add(uint64(2))
	f.Fuzz(func(t *testing.T, seed uint64) {
		m := newModel(t, seed)
		for round := range 100 {
			for range 30 {
				m.change()
			}
			if round%25 == 10 {
				m.restart()
			}
			m.check()
		}
		if records := m.index.Stats.Records; records > 12*modelKeys {
			t.Errorf("%d records, want at most %d: deleted documents pile up", records, 12*modelKeys)
		}
	})
}

// Any series of tokens gives an error or a result.
func FuzzQueries(f *testing.F) {
	f.Add(uint64(1))
	pieces := strings.Split(`w0,w1, ,the,1,-2.5,inf,(,),{,},[,],|,-,~,*,%,",',w',\,:,;,=>,>=,$b,$n,$s,`+
		`$weight,$slop,@t,@t:,@g:{,@n,@n:[,@l:[1 1 ,km],`+
		`@s:[WITHIN ,@v:[VECTOR_RANGE $n $b],=>[KNN 2 @v $b,AS,=>{$slop:1},ismissing(,é`, ",")
	f.Fuzz(func(t *testing.T, seed uint64) {
		m := newModel(t, seed)
		m.snapshot.Open(m.index)
		defer m.snapshot.Close()
		for range 20000 {
			text := ""
			for range 1 + m.intN(8) {
				text += pieces[m.intN(len(pieces))]
			}
			if found, err := m.run(text, 1+m.intN(2), never); err == nil && found.Next() {
				found.Explain()
				found.Profile()
			}
		}
	})
}

// Any text gives an error, or matches that can be scored and explained.
func FuzzQueryText(f *testing.F) {
	for _, text := range []string{
		`w1 -w2|~(w3* *1 *w* %%w4%%) "w0 w1" w'?1*'`,
		`@t|u:(w0 w1)=>{$slop: 1; $inorder: true; $weight: 2; $phonetic: true}`,
		`@g:{w0|w1*|"a b"} ismissing(@g)`, `@n:[(1 +inf] | @n<=$n | @l:[1 1 9 km] | @s:[WITHIN $s]`,
		`(@n:[0 50])=>[KNN $n @v $b HYBRID_POLICY BATCHES AS d]`, `@v:[VECTOR_RANGE 9 $b]=>{$yield_distance_as: d}`,
	} {
		f.Add(text)
	}
	m := newModel(f, 1)
	f.Fuzz(func(_ *testing.T, text string) {
		m.snapshot.Open(m.index)
		defer m.snapshot.Close()
		for dialect := 1; dialect <= 2; dialect++ {
			found, err := m.run(text, dialect, never)
			for n := 0; err == nil && n < 5 && found.Next(); n++ {
				found.Score()
				found.Explain()
				found.Profile()
			}
		}
	})
}

func TestCheckNoticesDamage(t *testing.T) {
	x := newModel(t, 1).index
	x.Lock()
	defer x.Unlock()
	testkit.NoError(t, x.Check())
	intact := x.Stats
	for name, damage := range map[string]func(){
		"an id that was never given": func() { x.Stats.LastID /= 2 },
		"a record too many":          func() { x.Stats.Records++ },
		"a wrong length":             func() { x.Stats.Length++ },
	} {
		damage()
		if x.Check() == nil {
			t.Errorf("%s goes unnoticed", name)
		}
		x.Stats = intact
	}
	vectors := x.Fields[x.Schema().Field("v").Number].Vectors
	orphan := vectors.Add(1, make([]byte, 4))
	if x.Check() == nil {
		t.Error("a vector without a document goes unnoticed")
	}
	vectors.Delete(orphan)
}

func TestQueryLimits(t *testing.T) {
	m := newModel(t, 1)
	for piece, want := range map[string]string{"(": "stack overflow", "w1|": "too long"} {
		if _, err := m.run(strings.Repeat(piece, 140_000)+"w0", 2, never); !strings.Contains(fmt.Sprint(err), want) {
			t.Errorf("many of %q: got error %v, want %q", piece, err, want)
		}
	}
}
