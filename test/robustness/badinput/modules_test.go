package badinput

import (
	"regexp"
	"slices"
	"strings"
	"testing"

	"sigrun/internal/base/rng"
	"sigrun/internal/command"
	"sigrun/internal/module/builtin"
	"sigrun/internal/testkit"
	"sigrun/test/harness"
)

// examplesOf splits text into lines, and those into words. A · within a word stands for a space. It leaves out the
// calls of time series if that module has been removed.
func examplesOf(text string) (all [][]string) {
	for line := range strings.Lines(strings.ReplaceAll(text, "\\\n", "")) {
		words := strings.Fields(line)
		for i := range words {
			words[i] = strings.ReplaceAll(words[i], "·", " ")
		}
		if len(words) > 0 && (!strings.HasPrefix(words[0], "TS.") || testkit.HasModule("timeseries")) {
			all = append(all, words)
		}
	}
	return all
}

// moduleData is what the examples work on.
var moduleData = examplesOf(`
	FLUSHALL SYNC
	FT.CREATE i PREFIX 1 h SCHEMA t TEXT PHONETIC dm:en SORTABLE g TAG INDEXMISSING n NUMERIC l GEO s GEOSHAPE \
		v VECTOR HNSW 6 TYPE INT8 DIM 2 DISTANCE_METRIC COSINE
	FT.CREATE j ON JSON SCHEMA $..t AS t TEXT $.a[*] AS n NUMERIC \
		$.v[*] AS v VECTOR FLAT 6 TYPE INT8 DIM 2 DISTANCE_METRIC L2
	FT.SYNUPDATE i group one first
	FT.DICTADD d once
	FT.ALIASADD old i
	HSET h1 t one·two·running g a,b n 1 l 1,1 s POLYGON((0·0,0·2,2·2,0·0)) v ab x 1970-01-02
	HSET h2 t two·three n -2.5 l 180,85 s POINT(1·1) v ba x Paris,·France
	JSON.SET doc $ {"t":"one","a":[1,2.5,null],"o":{"t":"two","b":true},"v":[[1,2],[3,4]]}
	TS.CREATE sum
	TS.ADD ts 10 1 LABELS l v m w
	TS.CREATERULE ts sum AGGREGATION TWA 5
	TS.MADD ts 12 2 ts 30 3
	TS.CREATE free LABELS l v
	TS.CREATE sum2
	VADD set VALUES 2 1 2 a SETATTR {"n":1,"s":"x","l":[1,"x"]}
	VADD set VALUES 2 2 1 b`)

// moduleExamples are valid calls whose arguments must fit each other, or are in a language of their
// own. The generator can derive neither from the command table.
var moduleExamples = examplesOf(`
	FT.CREATE new ON HASH PREFIX 1 h FILTER @n>0&&geodistance(@l,2,48)>1 LANGUAGE german SCORE 0.5 SCORE_FIELD n \
		PAYLOAD_FIELD g LANGUAGE_FIELD x TEMPORARY 9999 STOPWORDS 1 x SCHEMA t TEXT WEIGHT 2 g TAG SEPARATOR , n NUMERIC \
		s GEOSHAPE FLAT v VECTOR HNSW 14 TYPE INT8 DIM 2 DISTANCE_METRIC IP M 4 EF_CONSTRUCTION 9 EF_RUNTIME 9 EPSILON 1
	FT.CREATE new ON JSON FILTER exists(@t) SCHEMA $.o[?(@.b==true)].t AS t TAG $.a[0:2] AS n NUMERIC SORTABLE \
		$.v[0] AS v VECTOR SVS-VAMANA 8 TYPE FLOAT16 DIM 2 DISTANCE_METRIC L2 GRAPH_MAX_DEGREE 4
	FT.ALTER i SCHEMA ADD x TEXT WEIGHT 1 v AS w VECTOR FLAT 8 TYPE UINT8 DIM 2 DISTANCE_METRIC L2 BLOCK_SIZE 1
	FT.SEARCH i one|tw*|-%thre%·~one|"one·two" LIMIT 0 2 RETURN 3 t AS u SORTBY n DESC WITHSORTKEYS SLOP 1 INORDER \
		INKEYS 1 h1 INFIELDS 1 t TIMEOUT 900000
	FT.SEARCH i two FILTER n -9 9 GEOFILTER l 1 1 1 km SUMMARIZE FIELDS 1 t FRAGS 1 LEN 2 HIGHLIGHT TAGS a b \
		WITHSCORES EXPLAINSCORE SCORER BM25STD
	FT.SEARCH i (@t:(one·two)=>{$slop:1;$weight:2}·@g:{a|b*})|@n:[(1·$n]|@l:[1·1·9·km]|ismissing(@g)|w'*o?'|@n>=1 \
		PARAMS 2 n 5 DIALECT 2 WITHSCORES
	FT.SEARCH i @s:[WITHIN·$s]|@s:[CONTAINS·$s] PARAMS 2 s POLYGON((0·0,0·3,3·3,3·0,0·0)) DIALECT 3
	FT.SEARCH i two=>[KNN·$k·@v·$b·EF_RUNTIME·$e·HYBRID_POLICY·BATCHES·BATCH_SIZE·$e·AS·d] \
		PARAMS 6 k 1 b ab e 1 DIALECT 2
	FT.SEARCH j @v:[VECTOR_RANGE·$r·$b]=>{$yield_distance_as:d} PARAMS 4 r 1e9 b ab RETURN 2 $..t d DIALECT 3
	FT.EXPLAIN i @t:one·-two·@n:[1·2] DIALECT 2
	FT.EXPLAINCLI i one|*wo DIALECT 1
	FT.SPELLCHECK i onn DISTANCE 2 TERMS INCLUDE d DIALECT 1
	FT.PROFILE i SEARCH LIMITED QUERY one|tw* LIMIT 0 1
	FT.PROFILE i AGGREGATE QUERY * GROUPBY 1 @g REDUCE COUNT 0
	FT.AGGREGATE i two ADDSCORES LOAD 4 @x @l @n @t APPLY geodistance(@l,2.35,48.85)+sqrt(@n)%2^3 AS d \
		APPLY format("%s",substr(upper(@t),1,2)) AS f APPLY timefmt(parsetime(@x,"%F"),"%c") AS p \
		FILTER !contains(@t,"z")||matched_terms(1) SORTBY 4 @d DESC @f ASC MAX 5 LIMIT 0 2 TIMEOUT 900000
	FT.AGGREGATE i * LOAD * APPLY split(@t,"·") AS w GROUPBY 1 @w REDUCE QUANTILE 3 n 0.5 10 AS q \
		REDUCE RANDOM_SAMPLE 2 n 1 AS r REDUCE FIRST_VALUE 4 t BY n DESC AS f REDUCE HLL 1 n AS h REDUCE TOLIST 1 g AS l \
		REDUCE COLLECT 10 FIELDS 1 @n SORTBY 2 @n ASC LIMIT 0 1 AS c GROUPBY 1 @c REDUCE HLL_SUM 1 h REDUCE STDDEV 1 r
	FT.AGGREGATE j * LOAD 3 $.a[*] AS a WITHCURSOR COUNT 1 MAXIDLE 9999 DIALECT 3
	FT.AGGREGATE i two WITHCOUNT WITHSCORES EXPLAINSCORE WITHPAYLOADS WITHSORTKEYS SORTBY 1 @n LIMIT 1 1
	FT.AGGREGATE i * LOAD * GROUPBY 0 REDUCE COLLECT 6 FIELDS * DISTINCT LIMIT 1 2 REDUCE SUM 1 n REDUCE AVG 1 n
	FT.HYBRID i SEARCH two VSIM @v ab KNN 4 K 2 SHARD_K_RATIO 0.5 COMBINE RRF 2 WINDOW 5 EXPLAINSCORE LIMIT 1 2
	FT.PROFILE i HYBRID QUERY SEARCH two VSIM @v ab LOAD 1 @n LIMIT 0 2 WITHCURSOR COUNT 1 MAXIDLE 1
	FT.CURSOR GC i 0 COUNT 1
	FT.HYBRID i SEARCH two YIELD_SCORE_AS a VSIM @v $b KNN 4 K 2 EF_RUNTIME 5 FILTER 3 @n:[0·9] BATCH_SIZE 2 \
		COMBINE RRF 4 CONSTANT 60 WINDOW 5 LOAD 1 @n SORTBY 2 @n ASC LIMIT 0 2 PARAMS 2 b ab
	FT.HYBRID i SEARCH one VSIM @v ab RANGE 4 RADIUS 1 EPSILON 0.1 COMBINE LINEAR 4 ALPHA 0.5 BETA 0.5
	FT.INFO i
	FT._LIST
	FT._DEFINITIONS
	FT._IDLE i
	FT._IDLE i MARK
	FT.DROPMARKED i
	FT.TAGVALS i g
	FT.SYNUPDATE i 1 SKIPINITIALSCAN two second
	FT.SYNDUMP i
	FT.DICTADD d twice
	FT.DICTDEL d once
	FT.DICTDUMP d
	FT.ALIASADD a i
	FT.ALIASUPDATE a j
	FT.ALIASLIST i
	FT.ALIASDEL old
	FT.DROPINDEX i DD
	FT.CONFIG GET MINPREFIX
	JSON.GET doc INDENT x $..t $.a[-1,0] $.a[0:3:2] $..[?(@.t=~"^t.{1,2}"&&(@.b==true||$.a[1]>2))]
	JSON.SET doc $.v[?(@[0]>1)][*] {"a":[1e308]}
	JSON.MERGE doc $..o {"t":null,"c":{"d":1}}
	JSON.ARRINSERT doc $..v[*] -1 1 "x"
	JSON.NUMMULTBY doc $.a[*] 2
	JSON.DEL doc $..[0,1]
	TS.CREATERULE free sum2 AGGREGATION AVG 10 3
	TS.DELETERULE ts sum
	TS.MRANGE 0 99 LATEST FILTER_BY_TS 10 12 FILTER_BY_VALUE 0 9 COUNT 9 ALIGN 1 AGGREGATION TWA 2 EMPTY \
		SELECTED_LABELS l FILTER l=(v,w) m!= n!=x GROUPBY l REDUCE max
	TS.MGET LATEST WITHLABELS FILTER l=v
	TS.QUERYLABELS VALUES l FILTER m=w
	TS.QUERYINDEX l=v m= n!=(a,b)
	VSIM set VALUES 2 1 1 COUNT 2 EF 9 FILTER (.n**2%3>=-1·and·"x"·in·.l)||!(.s·in·["a",1]) FILTER-EF 9 WITHSCORES`)

// needsNoExample are the commands of modules that neither the generator nor an example calls.
var needsNoExample = []string{"ft._fanout", "ft.internal_update", "bf.load", "timeseries.refreshcluster"}

func startModules(t testing.TB) *rig {
	r := start(t, "maxmemory 256mb")
	for _, words := range moduleData {
		r.MustDo(words...)
	}
	return r
}

// trial is a call and the commands that make its data.
type trial struct {
	data [][]string
	call []string
}

func (t trial) module() string { return moduleSpecs[strings.ToLower(t.call[0])].Module.Name }

// moduleTrials returns valid calls of all commands of modules.
func (r *rig) moduleTrials() (all []trial) {
	for _, spec := range r.commands() {
		if spec.Module == nil {
			continue
		}
		for _, c := range r.validCalls(spec) {
			all = append(all, trial{lines("FLUSHALL SYNC;" + sampleFor(spec)), c.line()})
		}
	}
	r.MustDo("RESET")
	for _, words := range moduleExamples {
		all = append(all, trial{moduleData, words})
	}
	return all
}

// survive sends the calls, each with fresh data if it may write. Any reply will do but that of a
// panic. All that they leave must load again.
func (r *rig) survive(data [][]string, calls [][]string) {
	r.t.Helper()
	batch := slices.Clone(data)
	for i, words := range calls {
		spec := moduleSpecs[strings.ToLower(words[0])]
		if spec.Is(command.Blocking) || i%4 == 3 {
			batch = append(batch, atOnce(words)...)
		} else {
			batch = append(batch, words)
		}
		if spec.Is(command.Write) && spec.Is(command.AllPartitions) {
			batch = append(batch, data...)
		}
	}
	batch = append(batch, []string{"EVAL", reloadScript, "0"}, []string{"ECHO", "end"})
	replies := r.Pipeline(batch...)
	for i, reply := range replies {
		if strings.Contains(string(reply.Raw), panicReply) {
			r.t.Fatalf("one of these has panicked: %q", batch[max(0, i-1):i+1])
		}
	}
	if reload, end := replies[len(replies)-2], replies[len(replies)-1]; reload.IsError() || end.Text != "end" {
		r.t.Fatalf("the replies end with %s and %s, want success and %q, after %.200q", reload, end, "end", calls)
	}
}

// moduleSpecs are the commands of modules by their names.
var moduleSpecs = func() map[string]*command.Spec {
	specs := map[string]*command.Spec{}
	for _, spec := range builtin.Commands() {
		if spec.Module != nil {
			specs[spec.Name] = spec
		}
	}
	return specs
}()

func TestEveryModuleCommandIsTried(t *testing.T) {
	r := startModules(t)
	tried := slices.Clone(needsNoExample)
	for _, trial := range r.moduleTrials() {
		tried = append(tried, strings.ToLower(trial.call[0]))
		replies := r.Pipeline(slices.Concat(trial.data, atOnce(trial.call))...)
		if reply := outcome(replies[len(replies)-1]); reply.IsError() {
			t.Errorf("%.60q: %s", trial.call, reply)
		}
	}
	for name := range moduleSpecs {
		// The IFX and IFNX commands share the handlers of the plain commands.
		forReplicas := strings.HasSuffix(name, "ifx") || strings.HasSuffix(name, "ifnx")
		if !slices.Contains(tried, name) && !forReplicas {
			t.Errorf("%s needs an example", name)
		}
	}
}

// Each example loses each of its words in turn, ends there, and gets each extreme in its place.
func TestExamplesTakeExtremes(t *testing.T) {
	r := startModules(t)
	for _, words := range moduleExamples {
		var calls [][]string
		for i := 1; i < len(words); i++ {
			calls = append(calls, words[:i], slices.Concat(words[:i], words[i+1:]))
			for _, x := range withExtremeNumbers(words[i]) {
				calls = append(calls, slices.Concat(words[:i], []string{x}, words[i+1:]))
			}
		}
		r.survive(moduleData, sampled(&r.gen, calls, 16))
	}
	r.wantNoLeak()
}

// withExtremeNumbers returns word with each extreme in the place of each number in it.
func withExtremeNumbers(word string) (all []string) {
	for _, at := range numberPattern.FindAllStringIndex(word, -1) {
		for _, x := range extremes {
			all = append(all, word[:at[0]]+x+word[at[1]:])
		}
	}
	return all
}

var (
	numberPattern = regexp.MustCompile(`\b\d+(\.\d+)?\b`)
	tokenPattern  = regexp.MustCompile(`(?s)[@$]?\w+|.`)
)

// mutator changes calls at random, with words and tokens from other calls.
type mutator struct {
	generator
	donors [][]string
}

func (m *mutator) donated() []string {
	words := m.donors[m.below(len(m.donors))]
	from := m.below(len(words))
	return words[from:min(len(words), from+1+m.below(4))]
}

// splice replaces a few elements, or none, by others.
func (m *mutator) splice(all, others []string) []string {
	from := m.below(len(all) + 1)
	return slices.Concat(all[:from], others, all[min(len(all), from+m.below(3)):])
}

func (m *mutator) mutateWord(word string) string {
	tokens := tokenPattern.FindAllString(word, -1)
	others := tokenPattern.FindAllString(m.pick(m.donated()...), -1)
	switch m.below(4) {
	case 0:
		return m.pick(extremes...)
	case 1:
		others = []string{m.pick(extremes...), m.pick("", "", "\x00", "\xff", "é", `\`)}
	default:
		others = others[m.below(len(others)+1):]
		others = others[:min(len(others), m.below(9))]
	}
	return strings.Join(m.splice(tokens, others), "")
}

// mutate changes anything but the command's name.
func (m *mutator) mutate(words []string) []string {
	args := slices.Clone(words[1:])
	for range 1 + m.below(3) {
		if len(args) == 0 || m.below(4) == 0 {
			args = m.splice(args, m.donated())
			continue
		}
		i, j := m.below(len(args)), m.below(len(args))
		if len(args[j]) > len(args[i]) { // long words are those in a language
			i = j
		}
		args[i] = m.mutateWord(args[i])
	}
	return slices.Concat(words[:1], args)
}

// FuzzModuleCommands sends mutations of each module's calls to a server, in both protocols.
func FuzzModuleCommands(f *testing.F) {
	r := startModules(f)
	trials := r.moduleTrials()
	for i := range trials {
		f.Add(uint16(i), *seed)
	}
	f.Fuzz(func(t *testing.T, which uint16, seed uint64) {
		trial := trials[int(which)%len(trials)]
		m := mutator{generator: generator{chance: rng.New(seed)}}
		for _, other := range trials {
			if other.module() == trial.module() {
				m.donors = append(m.donors, other.call)
			}
		}
		size := len(strings.Join(trial.call, "")) // longer calls have more to mutate
		calls := make([][]string, harness.Repeats(1+size/4, 5*size, 5*size))
		for i := range calls {
			calls[i] = m.mutate(trial.call)
		}
		own := &rig{Client: testkit.Dial(t, r.server.Addr), t: t}
		own.Hello(2 + m.below(2))
		own.survive(trial.data, calls)
	})
}
