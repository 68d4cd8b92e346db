package aggregate

import (
	"bytes"
	"cmp"
	"fmt"
	"math"
	"strings"
	"testing"

	"sigrun/internal/command"
	"sigrun/internal/memory/budget"
	"sigrun/internal/module/search/expr"
)

// counter is a source of the documents 1 to 100. The field n is the document's number, and big is a 1 MB string.
type counter struct{ last, reads uint64 }

var megabyte = expr.String(strings.Repeat("x", 1<<20))

func (*counter) Properties() []string           { return nil }
func (*counter) Pin(uint64) string              { return "" }
func (*counter) Paused() bool                   { return false }
func (*counter) Budget() *budget.Budget         { return nil }
func (*counter) Expired() bool                  { return false }
func (*counter) CheckPath(string) error         { return nil }
func (*counter) Field(name string) (bool, bool) { return name != "unknown", true }
func (*counter) Each(uint64, func(Field))       {}

func (*counter) Locate(doc uint64, _ string) (uint64, bool) { return doc, true }

func (c *counter) Next([]expr.Value) (uint64, bool) {
	c.last++
	return c.last, c.last <= 100
}

func (c *counter) Reader(path string, _ bool) func(uint64) expr.Value {
	return func(doc uint64) expr.Value {
		c.reads++
		return map[string]expr.Value{"n": expr.Number(float64(doc)), "big": megabyte}[path]
	}
}

func show(v expr.Value) string {
	var items []string
	for _, item := range v.Items() {
		items = append(items, show(item))
	}
	return fmt.Sprintf("%.40s", cmp.Or(v.Text(), fmt.Sprint(items)))
}

func run(source Source, steps string) (out string) {
	plan, a := Plan{Limits: Limits{math.MaxInt, math.MaxInt, 50}}, command.NewArgs(bytes.Fields([]byte(steps)))
	for a.More() && plan.ParseStep(a) {
	}
	if a.Err() != nil {
		return a.Err().Error()
	}
	p, err := plan.Start(source)
	for more := err == nil; more; {
		var fields []Field
		fields, more = p.Next()
		for _, f := range fields {
			out += f.Name + "=" + show(f.Value) + " "
		}
	}
	if p.Err() != nil {
		return p.Err().Error()
	}
	return strings.TrimSpace(out)
}

// cases cannot be checked against Redis Stack 7.4. The scripts of searchcmd cover the cases that can.
var cases = [][2]string{
	{"SORTBY 2 @n DESC MAX 3 SORTBY 1 @n", "n=98 n=99 n=100"},
	{"SORTBY 1 @n LIMIT 99 1000", "n=100"},
	{"GROUPBY 0 REDUCE QUANTILE 2 n 0.95 AS q REDUCE QUANTILE 2 n 0 AS r", "q=95 r=1"},
	{"APPLY case(@n<4,@n,NULL) AS m GROUPBY 0 REDUCE AVG 1 m AS a REDUCE FIRST_VALUE 3 n BY m AS f", "a=2 f=1"},
	{"GROUPBY 0 REDUCE COLLECT 10 FIELDS 1 @n SORTBY 2 @n DESC LIMIT 1 2 AS c", "c=[[n 99] [n 98]]"},
	{"FILTER @n<3 GROUPBY 0 REDUCE COLLECT 2 FIELDS * AS c REDUCE RANDOM_SAMPLE 2 n 5 AS s", "c=[[n 1] [n 2]] s=[1 2]"},
	{"GROUPBY 0 REDUCE RANDOM_SAMPLE 2 n 5 AS s GROUPBY 1 @s GROUPBY 0 REDUCE COUNT 0 AS c", "c=5"},
	{
		"FILTER @n<50||@gone",
		"Could not find the value for a parameter name, consider using EXISTS if applicable for gone",
	},
	{"GROUPBY 0 REDUCE SUM 2 n n", "Unknown argument `n` at position 1 for SUM"},
	{"FILTER @n>89 SORTBY 0 LIMIT 10 5", "n=100"},
	{"APPLY @n%3 AS r GROUPBY 0 REDUCE COLLECT 4 FIELDS 1 @r DISTINCT AS c", "c=[[r 1] [r 2] [r 0]]"},
	{
		"APPLY floor(@n/10) AS r GROUPBY 0 REDUCE COLLECT 11 FIELDS 1 @r SORTBY 2 @n DESC LIMIT 1 2 DISTINCT AS c",
		"c=[[r 9] [r 8]]",
	},
	{"APPLY 1 AS r GROUPBY 0 REDUCE COLLECT 10 FIELDS 1 @n LIMIT 0 2 SORTBY 2 @r DESC AS c", "c=[[n 1] [n 2]]"},
	{"GROUPBY 1 @n", "Aggregate GROUPBY exceeded MAX_AGGREGATE_GROUPS limit of 50 groups"},
	{
		"APPLY @big AS a APPLY @a AS b APPLY @a AS c APPLY @a AS d APPLY @a AS e SORTBY 1 @n MAX 100",
		string(ErrTooLarge),
	},
	{
		"APPLY split('" + strings.Repeat("a,", 300) + "') AS a APPLY @a AS b GROUPBY 2 @a @b",
		"A row belongs to more than 65536 groups",
	},
}

func TestCases(t *testing.T) {
	for _, c := range cases {
		if got := run(new(counter), c[0]); got != c[1] {
			t.Errorf("%.80s:\n got %.200s\nwant %s", c[0], got, c[1])
		}
	}
}

func TestFieldsAreReadLate(t *testing.T) {
	var c counter
	run(&c, "LOAD 2 @big @n SORTBY 1 @n MAX 3")
	if c.reads != 100+3 {
		t.Errorf("got %d field reads, want 103", c.reads)
	}
}

func FuzzPipeline(f *testing.F) {
	for _, c := range cases {
		f.Add(c[0])
	}
	f.Fuzz(func(_ *testing.T, steps string) { run(new(counter), steps) })
}
