package jsoncmd

import (
	"math"
	"math/big"
	"slices"
	"strconv"
	"strings"
	"testing"

	"sigrun/internal/command"
	"sigrun/internal/config"
	"sigrun/internal/datatype/cmdtest"
	"sigrun/internal/datatype/keycmd"
	"sigrun/internal/datatype/stringcmd"
	"sigrun/internal/testkit"
	"sigrun/internal/testkit/moduletest"
)

// newRig returns a rig with that json.max-document-size. It also has the commands of keys and strings.
func newRig(t testing.TB, maxSize int64) *cmdtest.Rig {
	own := handlers(func(id config.ID) int64 {
		if id == settingMaxDocumentSize {
			return maxSize
		}
		return 0
	})
	return cmdtest.NewWithRows(t, rows, own, keycmd.Handlers(), stringcmd.Handlers())
}

func wantDocument(t *testing.T, r *cmdtest.Rig, key, want string) {
	t.Helper()
	if got := r.Ask(t, "json.get", key).Text; got != want {
		t.Fatalf("%s holds %.200s, want %.200s", key, got, want)
	}
}

func nested(depth int) string { return strings.Repeat("[", depth) + strings.Repeat("]", depth) }

const user = `{"id":12345,"name":"Alice","active":true,"score":98.5,"tags":["a","b"],"address":{"city":"Lisbon"}}`

func TestAllocs(t *testing.T) {
	r := newRig(t, 0)
	r.Do("json.set", "large", "$", moduletest.JSONArray(user, 1000))
	cmdtest.Allocs(t, r,
		"json.set k $ '"+user+"'",
		"json.get k",
		"json.get k $.address.city",
		"json.get k $..city",
		"json.mget k k name",
		`json.set k $.name '"Bob"'`,
		"json.numincrby k $.id 1",
		"json.toggle k active",
		"json.arrappend k $.tags 1",
		"json.arrpop k $.tags",
		"json.type k $.*",
		"json.get k $[?(@>1)]",
		"json.get large $[?length(@.tags)*2>@.id||@.name<@.address.city].id",
		"json.get large $[9:0:-3].id",
		"json.objkeys k",
		"json.get large $[500].name",
		"json.arrappend large $[500].tags 1",
		"json.del large $[3]",
	)
}

func TestErrorsChangeNothing(t *testing.T) {
	const doc = `{"a":[1,18446744073709551615],"b":[],"s":"x"}`
	long := moduletest.JSONString(2000)
	half := moduletest.JSONString(600)
	r := newRig(t, 1000)
	r.Do("json.set", "k", "$", doc)

	for line, want := range map[string]string{
		"json.numincrby k $.a[*] 1":                   "overflow",
		"json.nummultby k $.a[*] -2":                  "overflow",
		"json.numpowby k $.a[*] 2":                    "overflow",
		"json.nummultby k $.a[*] 1e300":               "not a number",
		"json.arrinsert k $.* 1 0":                    "out of bounds",
		"json.mset k s 1 none a 1":                    "at the root",
		"json.mset k s 1 k b 2 k b[0] 1":              "out of range",
		"json.mset k s 1 k x.y 1":                     "$-1",
		"json.mset other $ 1 k x.y 1":                 "$-1",
		"json.mset k $ {} k a[0] 1":                   "out of range",
		"json.mset k s " + half + " k t " + half:      "max-document-size",
		"json.set k $.b [1,1e5] FPHA FP16":            "out of range for F16",
		"json.del k $.a.first()":                      "projection",
		"json.set k $ " + long:                        "max-document-size",
		"json.set other $ " + long:                    "max-document-size",
		"json.set k s " + long:                        "max-document-size",
		"json.set k new " + long:                      "max-document-size",
		"json.strappend k s " + long:                  "max-document-size",
		"json.arrappend k a " + long:                  "max-document-size",
		"json.set k s " + nested(127):                 "recursion",
		"json.merge k new " + nested(127):             "recursion",
		"json.arrappend k b " + nested(126):           "recursion",
		"json.get k INDENT " + long + long + long:     "INDENT is too long",
		"json.get k $" + strings.Repeat(".a", 20_000): "too complex",
	} {
		got := r.Line(line)
		if !strings.Contains(got, want) || len(r.Effects())+len(r.Events()) > 0 {
			t.Errorf("%.40s: got %.80s, effects %.40q, events %q; want only the error %q",
				line, got, r.Effects(), r.Events(), want)
		}
		wantDocument(t, r, "k", doc)
	}
}

func TestValuesAreNotMultipliedBeyondTheLimit(t *testing.T) {
	r := newRig(t, 0)
	doc := moduletest.JSONArray("0", 21)
	r.Do("json.set", "k", "$", doc)
	r.Ctx.Settings.MaxBulk = 10_000

	reply := r.Ask(t, "json.set", "k", "$.*", moduletest.JSONString(1000))
	if !reply.IsError() || !strings.Contains(reply.Text, "proto-max-bulk-len") {
		t.Errorf("got %.80s, want a proto-max-bulk-len error", reply.Text)
	}
	wantDocument(t, r, "k", doc)
}

// The document has more matches than a writer collects in one pass, and is too large to go uncharged.
func TestWorkIsRefusedForRepetitionButNotForSize(t *testing.T) {
	const n = 3000
	r := newRig(t, 0)
	r.Do("json.set", "k", "$", `{"a":`+moduletest.JSONArray("[1,2]", n)+"}")
	r.Ctx.Settings.MaxSteps = 1
	often := `$["a"` + strings.Repeat(`,"a"`, 200) + "]"

	for _, line := range []string{
		"json.get k " + often,
		"json.resp k " + often,
		"json.debug fields k " + often,
		"json.numincrby k " + often + "[*][0] 1",
		"json.mset k $.a[0][0] 1 k " + often + "[*][0] 5",
	} {
		if got := r.Line(line); !strings.Contains(got, "command-work-limit") {
			t.Errorf("%.30s: got %.80s, want a command-work-limit error", line, got)
		}
	}
	wantDocument(t, r, "k", `{"a":`+moduletest.JSONArray("[1,2]", n)+"}")

	if got := r.Ask(t, "json.arrpop", "k", "$.a[*]").Texts(); !slices.Equal(got, slices.Repeat([]string{"2"}, n)) {
		t.Errorf("popped %.80q, want 2 from each of %d arrays", got, n)
	}
	wantDocument(t, r, "k", `{"a":`+moduletest.JSONArray("[1]", n)+"}")
}

func TestAssignmentsToOneKeyApplyInOrder(t *testing.T) {
	r := newRig(t, 0)
	r.Line(`json.set k $ {"a":[0]}`)

	r.Line(`json.mset k $.a [1,2,3] new $ 1 k $.a[*] 7`)
	wantDocument(t, r, "k", `{"a":[7,7,7]}`)
	wantDocument(t, r, "new", "1")

	r.Line(`json.mset other $ {} other $.a {} other $.a.b 1`)
	wantDocument(t, r, "other", `{"a":{"b":1}}`)
}

// A writer is used again, and must not judge a key by the document that it had open before.
func TestMSetRefusesOtherTypes(t *testing.T) {
	for _, line := range []string{
		"json.mset text $.a 1",
		"json.mset text $.a 1 text $.a 2",
		"json.mset k $ {} k $.a 1 text $.a 1",
		"json.mset k $ {} k $.a 1 text $.a 1 text $.a 2",
	} {
		r := newRig(t, 0)
		r.Do("set", "text", "x")
		if got := r.Line(line); !strings.Contains(got, "wrong Redis type") {
			t.Errorf("%s replies %q, want a wrong-type error", line, got)
		}
		if got := r.Do("exists", "k"); got != ":0\r\n" {
			t.Errorf("%s has stored k", line)
		}
	}
}

// Each triplet alone is a JSON.SET. If one of those fails, JSON.MSET must change nothing.
func TestMSetIsAllItsSetsOrNone(t *testing.T) {
	r := newRig(t, 0)
	r.Do("mset", "text", "x", "model-text", "x")
	chance := moduletest.NewRand(1)
	paths := []string{"$", "$.a", "$.b", "$.c", "$.a.a", "$.a.c", "$.c.a", "$.b[0]", "$.b[-2]", "$.*", "$..a"}
	values := []string{"1", "{}", `{"a":{}}`, "[]", "[2,3]"}
	documents := func(a, b string) string { return r.Do("json.mget", a, b, "$") }

	for range testkit.Cases(1000, 20_000) {
		const start = `{"a":{"a":0},"b":[0]}`
		r.Do("del", "j", "model-j")
		r.Do("json.mset", "k", "$", start, "model-k", "$", start)
		want := documents("k", "j")

		args := []string{"json.mset"}
		allStored := true
		for range 1 + chance.IntN(4) {
			key := moduletest.Pick(chance, "k", "k", "k", "k", "k", "k", "j", "j", "text")
			path, value := moduletest.Pick(chance, paths...), moduletest.Pick(chance, values...)
			args = append(args, key, path, value)
			allStored = allStored && r.Do("json.set", "model-"+key, path, value) == "+OK\r\n"
		}
		if allStored {
			want = documents("model-k", "model-j")
		}

		reply := r.Do(args...)
		if got := documents("k", "j"); got != want || (reply == "+OK\r\n") != allStored {
			t.Fatalf("%s replies %q and leaves %q, want %q", args, reply, got, want)
		}
	}
}

func TestPopPropagatesWithoutItsFormat(t *testing.T) {
	r := newRig(t, 0)
	r.Ctx.W.Proto3 = true
	r.Line("json.set k $ [[1],[2]]")
	r.Line("json.arrpop k FORMAT EXPAND $[*] 0")
	if got, want := r.Effects(), []string{"json.arrpop k $[*] 0"}; !slices.Equal(got, want) {
		t.Errorf("the effects are %q, want %q", got, want)
	}
}

// RedisJSON 2.8 accepts all of these, so its replicas have to.
func TestReplayAcceptsWhatOlderPrimariesDo(t *testing.T) {
	r := newRig(t, 10)
	r.Ctx.Origin = command.FromReplay
	r.Line(`json.set k $ [{"n":9223372036854775807},2,3,4]`)
	r.Line("json.numincrby k $[0].n 1")
	r.Do("json.set", "k", "$[1]", "5 trailing")
	r.Line("json.arrpop k $ junk")
	r.Line("json.set k $[2] " + nested(127))
	wantDocument(t, r, "k", `[{"n":-9223372036854775808},5,`+nested(127)+"]")

	r.Line(`json.set k $ {"a":[1,2,3],"n":5}`)
	r.Line("json.del k $.a[-9]")
	r.Line("json.numincrby k $.n[?(@>0)] -1")
	wantDocument(t, r, "k", `{"a":[2,3],"n":4}`)
	r.Line("json.mset k $.x.y 1 k $.b 2 k $.a [3] k $.a[1] 4")
	wantDocument(t, r, "k", `{"a":[3],"n":4,"b":2}`)

	r.Line(`json.set k $ {"a":[1,2]}`)
	r.Line("json.set k $.b~ {}")
	r.Line("json.set k .b~.c 1")
	r.Line(`json.numincrby k $.a[?(1)] 1`)
	r.Line(`json.del k $.a[?("x"=~"("||@==2)]`)
	wantDocument(t, r, "k", `{"a":[3],"b~":{"c":1}}`)
}

func TestIntegerArithmeticAgainstBigInt(t *testing.T) {
	check := func(name string, a, b int64, op func(a, b int64) (int64, bool), want *big.Int) {
		t.Helper()
		wrapped := new(big.Int).And(want, new(big.Int).SetUint64(math.MaxUint64))
		if got, exact := op(a, b); uint64(got) != wrapped.Uint64() || exact != want.IsInt64() {
			t.Errorf("%s(%d, %d) = %d, %v; the true result is %v", name, a, b, got, exact, want)
		}
	}

	edges := []int64{0, 1, -1, 2, -2, 3, 1 << 31, 1 << 32, -1 << 32, 3037000500, math.MaxInt64, math.MinInt64}
	for _, a := range edges {
		x := big.NewInt(a)
		for _, b := range edges {
			check("add", a, b, add, new(big.Int).Add(x, big.NewInt(b)))
			check("multiply", a, b, multiply, new(big.Int).Mul(x, big.NewInt(b)))
		}
		for b := range int64(66) {
			check("raise", a, b, raise, new(big.Int).Exp(x, big.NewInt(b), nil))
		}
	}
}

// Some results keep the size of their number and some do not, and some numbers are selected twice.
func TestArithmeticOnManyNumbers(t *testing.T) {
	r := newRig(t, 0)
	var before, after []string
	for n := range 1000 {
		sum := n + 100
		if n == 0 || n == 500 {
			sum += 200
		}
		before, after = append(before, strconv.Itoa(n)), append(after, strconv.Itoa(sum))
	}
	r.Do("json.set", "k", "$", "["+strings.Join(before, ",")+"]")
	r.Line("json.numincrby k $[0,500,*,500,0] 100")
	if got, want := r.Ask(t, "json.get", "k").Text, "["+strings.Join(after, ",")+"]"; got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}
