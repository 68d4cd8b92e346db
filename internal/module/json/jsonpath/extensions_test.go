package jsonpath

import (
	"errors"
	"runtime"
	"strings"
	"testing"

	"sigrun/internal/memory/budget"
	"sigrun/internal/module/json/jsondoc"
	"sigrun/internal/testkit"
)

// The tests in this file are about what RFC 9535 refuses, and so the model in model_test.go does not know.

const stock = `{"n":[1,2,3.0,4],"one":[7],"none":[],"s":"größe","größe":1,"@id":2,"a~b":3,"a+1":4,"size":5,` +
	`"rows":[{"id":1,"t":["x","y"]},{"id":2,"t":["z"]},{"id":3,"t":[]},{"id":4}],"o":{"k":1,"l":2}}`

// extensions maps paths to their results in stock.
var extensions = map[string]string{
	// Names.
	`$.größe`:                    `1`,
	`größe`:                      `1`,
	`$.@id`:                      `2`,
	`$.a~b`:                      `3`,
	`$.a+1`:                      `4`,
	`$.size`:                     `5`,
	`$.rows.[0].["id"]`:          `1`,
	`$.rows[?(@id==2)].id`:       `2`,
	`$.rows[?(@*==2)].id`:        `2`,
	`$.n[-99999999999999999999]`: ``,

	// A query with several matches passes if one of them does.
	`$.rows[?(@.t[*]=="x")].id`:      `1`,
	`$.rows[?("x"!=@.t[*])].id`:      `2,3,4`,
	`$.rows[?(@.t[*]>"x")].id`:       `1,2`,
	`$.rows[?(@.t[*]=~"^[yz]")].id`:  `1,2`,
	`$.rows[?(@.t[*]==@.absent)].id`: ``,

	// Tests.
	`$.n[?(@>1 && false)]`:        ``,
	`$.n[?(@>3 || true)]`:         `1,2,3.0,4`,
	`$.n[?!@==1]`:                 `2,3.0,4`,
	`$.n[?!!(@==1)]`:              `1`,
	`$[?match(@, "gr.*")==true]`:  `"größe"`,
	`$[?match(@, "(?i)GRÖ..")]`:   `"größe"`,
	`$[?match(@, "g)|(e")]`:       ``,
	`$[?@.keys()]`:                `{"k":1,"l":2}`,
	`$[?@=={'l':2.0,"k":1}].k`:    `1`,
	`$.rows[?@.t==['x', "y"]].id`: `1`,

	// Sets and sizes.
	`$.n[?(@ in [1,3])]`:                   `1,3.0`,
	`$.n[?@in[2]]`:                         `2`,
	`$.n[?@ nin [1,3]]`:                    `2,4`,
	`$.n[?@ in $.rows[2:].id]`:             `3.0,4`,
	`$.n[?@ in $.rows[:1].id]`:             `1`,
	`$.n[?@ in $.o.k]`:                     ``,
	`$.rows[?'z' in @.t].id`:               `2`,
	`$.rows[?@.t[*] in ["y","z"]].id`:      `1,2`,
	`$.rows[?@.t nin @.absent].id`:         `1,2,3,4`,
	`$.rows[?@.t subsetof ["x","z"]].id`:   `2,3`,
	`$.rows[?@.t anyof ["x","q"]].id`:      `1`,
	`$.rows[?@.t noneof ["x","q"]].id`:     `2,3,4`,
	`$.rows[?@.keys() subsetof ["id"]].id`: `4`,
	`$.rows[?@~ size 1].id`:                `4`,
	`$.rows[?@.t sizeof 2].id`:             `1`,
	`$[?@ size 5]`:                         `"größe"`,
	`$.rows[?@.t empty true].id`:           `3`,
	`$.rows[?@.t empty false].id`:          `1,2`,

	// Arithmetic.
	`$.n[?@+1==3 || @*2==8]`:                  `2,4`,
	`$.n[?(@ - 1) * 2 == 4]`:                  `3.0`,
	`$.n[?@ % 2 == 1 && -@ < -1]`:             `3.0`,
	`$.rows[?@.x + 1 == @.y]`:                 ``,
	`$.size - 1 - 2 * 3`:                      `-2`,
	`$.size / 5`:                              `1.0`,
	`- $.size % 3`:                            `-2`,
	`(5.5 % -2)`:                              `1.5`,
	`$.size / 0`:                              ``,
	`$.size % 0`:                              ``,
	`$.s + 1`:                                 ``,
	`(1e308 * 10)`:                            ``,
	`(9223372036854775807 + 2)`:               `9223372036854775809`,
	`(18446744073709551615 % 10)`:             `5`,
	`(18446744073709551615 + 1)`:              `1.8446744073709552e19`,
	`(9007199254740993 - 9007199254740992)`:   `1`,
	`(-9223372036854775808 % -1)`:             `0`,
	`abs(-9223372036854775808)`:               `9223372036854775808`,
	`abs(-1.5)`:                               `1.5`,
	`floor(-1.5).append(ceiling(1.5))`:        `-2,2`,
	`floor(1e300).append(floor($.s).count())`: `1e300,0`,

	// Aggregates.
	`$.n.min()`:         `1.0`,
	`max($.rows[*].id)`: `4.0`,
	`$.n.sum()`:         `10.0`,
	`$.one[*].sum()`:    `7.0`,
	`$.n.avg()`:         `2.5`,
	`$.none.sum()`:      ``,
	`$.size.sum()`:      ``,
	`max([1,"2"])`:      ``,
	`max([9007199254740993,9007199254740992])`:    `9007199254740993`,
	`sum([9007199254740992,1])`:                   `9007199254740993`,
	`sum([1e100,1,-1e100])`:                       `1.0`,
	`avg([1e308,1e308])`:                          `1e308`,
	`stddev([9007199254740993,9007199254740995])`: `1.0`,
	`stddev([0.1,0.1,0.1])`:                       `0.0`,
	`stddev([1e308,-1e308,1e308,-1e308])`:         `1e308`,

	// Lists and strings.
	`$.n.first()`:                 `1`,
	`$.rows[*].id.last()`:         `4`,
	`index($.n, 0 - 2.9)`:         `3.0`,
	`$.n.index(4)`:                ``,
	`$.size.first()`:              ``,
	`$.o~`:                        `"k","l"`,
	`$.rows[2:]~`:                 `"id","t","id"`,
	`$.n~`:                        ``,
	`$.o.keys().length()`:         `2`,
	`$.s.length()`:                `5`,
	`$..l.count()`:                `1`,
	`$.one.append($.rows[:2].id)`: `7,[1,2]`,
	`$.absent.append({})`:         `{}`,
	`$.one.append($.absent)`:      ``,
	`concat($.s, '-', "\u0041")`:  `"größe-A"`,
	`$.s.concat($.size)`:          ``,
	`length ( $.n )`:              `4`,
	`($..k)`:                      `1`,
}

func TestExtensions(t *testing.T) {
	for path, want := range extensions {
		if got, err := results(t, stock, path); got != want || err != nil {
			t.Errorf("%s: got %s, %v; want %s", path, got, err, want)
		}
	}
}

var malformed = []string{
	``, `$.`, `$..`, `$...a`, `$[]`, `$[1,]`, `$[01]`, `$[1:2:3:4]`, `$[a]`, "$.\xff", `$.a b`, `$.a\.b`,
	`$["a]`, `$["\d"]`, `$["\'"]`, `$['\"']`, `$["\ud800"]`, `$["a\`, "$['\xff']",
	`$[?]`, `$[?(@.a]`, `$[?@.a=1]`, `$[?@.a===1]`, `$[?@.a & @.b]`, `$[?1<@<3]`, `$[?(@==1)==true]`, `$[?@==01]`,
	`$[?@==1.]`, `$[?@==1e999]`, `$[?@==True]`, `$[?@==[1,]]`, `$[?@==[1`, `$[?@=={a:1}]`,
	`$[?@ contains [1]]`, `$[?@ IN [1]]`, `$[?@ in]`, `$[?@ inn [1]]`, `$[?@ not in [1]]`,
	`$[?0]`, `$[?@ && "a"]`, `$[?!null]`, `$[?count(@.a)]`, `$[?length(@) || @]`, `$[?count(1)==1]`,
	`$[?upper(@)=="A"]`, `$.a.upper()`, `$.a.length(1)`, `$[?match(@)]`, `concat()`, `length($.a==1)`, `$..length()`,
	`$.a +`, `($.a`, `($.a==1)`, `$.a==1`, `$.a~~`, `$.a~.length()`, `$.a.keys()~`, `$.a.first().b`,
}

func TestMalformedPathsAreErrors(t *testing.T) {
	for _, path := range malformed {
		got, err := results(t, stock, path)
		if _, isSyntax := errors.AsType[*SyntaxError](err); !isSyntax {
			t.Errorf("%s: got %s, %v; want a SyntaxError", path, got, err)
		}
	}
}

func TestHostileExpressionsAreRefused(t *testing.T) {
	for _, path := range []string{
		strings.Repeat("(", 10_000) + "$",
		strings.Repeat("abs(", 10_000) + "$",
		"$" + strings.Repeat("[?@", 10_000),
		"$[?" + strings.Repeat("!", 100_000) + "@]",
		"$.a" + strings.Repeat(" + 1", 100_000),
		"$.a" + strings.Repeat(".abs()", 100_000),
		"$[?@=={" + strings.Repeat(`"a":1,`, maxLiteralMembers) + `"b":1}]`,
		`$[?match(@, "a{2000}")]`,
		"count($" + strings.Repeat("[0,0,0,0]", 10) + ")",
	} {
		if _, err := results(t, `[[[[[[[[[[1]]]]]]]]],"a"]`, path); !errors.Is(err, ErrTooComplex) {
			t.Errorf("%.30s: err = %v, want ErrTooComplex", path, err)
		}
	}
}

// Each of these paths needs some thousand steps.
func TestExpressionsAreCharged(t *testing.T) {
	numbers, text := "["+strings.Repeat("0,", 999)+"0]", `"`+strings.Repeat("x", 10_000)+`"`
	root, err := new(jsondoc.Parser).Parse([]byte(`{"n":` + numbers + `,"s":` + text + `,"o":{` + text + `:1}}`))
	testkit.NoError(t, err)
	for _, path := range []string{
		"$[?$.n==$.n]", "$[?$.s==$.s]", "$[?$.s<$.s]", "$[?$.n[:40]!=$.n[:40] || $.n[:40]<$.n[:40]]", "$[?1 in $.n]",
		"$[?$.n anyof []]", "$[?$.n subsetof [0]]", "$[?$.s size 1]", "$.n[::-1].x", "$.n.sum()", "$.n.max()",
		"$.n.append(1).count()", "$.s.concat($.s)", "$.o~", "$.o.append($['n','n'])", "(1e308 % 1e-308)",
		"last([" + numbers + "," + numbers + "])",
	} {
		var p Path
		testkit.NoError(t, p.Reset([]byte(path)))
		f := Finder{Budget: budget.Steps(900)}
		if err := f.Each(&p, root, func(jsondoc.Value) bool { return true }); !errors.Is(err, budget.ErrWork) {
			t.Errorf("%s: err = %v, want ErrWork", path, err)
		}
	}
}

func TestOnlyStandardDotsExcludeTheCarriageReturn(t *testing.T) {
	for path, want := range map[string]bool{
		`$[?search(@, "a.")]`:       false,
		`$[?search(@, "\\(?a.")]`:   false,
		`$[?search(@, "[(?a].")]`:   false,
		`$[?search(@, "a[^\\n]")]`:  true,
		`$[?search(@, "(?s)a.")]`:   true,
		`$[?search(@, "[]a.]\\r")]`: true,
		`$[?@ =~ "a."]`:             true,
	} {
		if got, err := results(t, `["a\r"]`, path); (got != "") != want || err != nil {
			t.Errorf("%s: got %s, %v; want match = %v", path, got, err, want)
		}
	}
}

func TestPathsOfIndexes(t *testing.T) {
	for text, want := range map[string]string{"$g": "$.g", "$g.h[0]": "$.g.h[0]", "$": "$", "$['$g']": "$['$g']"} {
		if p, err := Parse([]byte(text)); err != nil || p.String() != want {
			t.Errorf("Parse(%s) = %v, %v; want %s", text, p, err, want)
		}
	}
	if _, err := Parse([]byte("$.a.length()")); !errors.Is(err, ErrProjection) {
		t.Errorf("Parse of a projection: err = %v, want ErrProjection", err)
	}
}

func TestInvalidPatternsAreErrorsUnlessTheRFCForbidsIt(t *testing.T) {
	if got, err := results(t, `["a"]`, `$[?!(@ =~ "(?x)a")]`); !errors.Is(err, ErrPattern) {
		t.Errorf("=~ gives %s, %v; want ErrPattern", got, err)
	}
	if got, err := results(t, `["a"]`, `$[?!search(@, "(?x)a")]`); got != `"a"` || err != nil {
		t.Errorf("search gives %s, %v; want \"a\" and no error", got, err)
	}
}

func TestRangesThatIgnoreCaseAreChargedByTheirWidth(t *testing.T) {
	root, err := new(jsondoc.Parser).Parse([]byte(`["a"]`))
	testkit.NoError(t, err)
	for pattern, wantErr := range map[string]error{
		`(?i)[a-zа-я]`:       nil,
		`[B-\\x{1e942}]`:     nil,
		`(?i)[B-\\x{1e942}]`: budget.ErrWork,
		"(?i)[B-\U0001e942]": budget.ErrWork,
	} {
		var p Path
		testkit.NoError(t, p.Reset([]byte(`$[?@=~"`+pattern+`"]`)))
		f := Finder{Budget: budget.Steps(20_000)}
		if err := f.Each(&p, root, func(jsondoc.Value) bool { return true }); !errors.Is(err, wantErr) {
			t.Errorf("%s: err = %v, want %v", pattern, err, wantErr)
		}
	}
}

func TestComputedValuesAreChargedForWhatTheyKeepAlive(t *testing.T) {
	root, err := new(jsondoc.Parser).Parse([]byte(`"` + strings.Repeat("x", 1000) + `"`))
	testkit.NoError(t, err)
	var p Path
	testkit.NoError(t, p.Reset([]byte("concat("+strings.Repeat("$,", 100)+"$)")))

	var f Finder
	var before, during runtime.MemStats
	runtime.GC()
	runtime.ReadMemStats(&before)
	testkit.NoError(t, f.Each(&p, root, func(jsondoc.Value) bool {
		runtime.GC()
		runtime.ReadMemStats(&during)
		if alive := int(during.HeapAlloc) - int(before.HeapAlloc); alive > f.calculator.charged {
			t.Errorf("%d bytes are alive, want at most the %d charged", alive, f.calculator.charged)
		}
		return true
	}))
}
