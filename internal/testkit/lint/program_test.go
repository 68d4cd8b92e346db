package lint

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"testing/fstest"

	"sigrun/internal/testkit"
)

// sources are the files of a tree after their package clauses, by path under internal/.
type sources map[string]string

func (s sources) typeCheck(t *testing.T) (*Program, error) {
	t.Helper()
	files := fstest.MapFS{}
	for name, source := range s {
		folder, _, _ := strings.Cut(name, "/")
		files["internal/"+name] = &fstest.MapFile{Data: []byte("package " + folder + "\n" + source)}
	}
	tree, err := ReadTree(files)
	testkit.NoError(t, err)
	return tree.TypeCheck()
}

// expect wants exactly the findings in want, each as "rule subject size".
func (s sources) expect(t *testing.T, orderText, want string) []Finding {
	t.Helper()
	program, err := s.typeCheck(t)
	testkit.NoError(t, err)
	orders, err := ParseOrders(orderText)
	testkit.NoError(t, err)
	findings := program.Check(orders)
	var got []string
	for _, finding := range findings {
		got = append(got, fmt.Sprintf("%s %s %d", finding.Rule, finding.Subject, finding.Size))
	}
	if strings.Join(got, "; ") != want {
		t.Fatalf("got %q, want %q", got, want)
	}
	return findings
}

// numbered returns n lines of format, each with its number.
func numbered(format string, n int) string {
	var lines strings.Builder
	for i := range n {
		fmt.Fprintf(&lines, format+"\n", i)
	}
	return lines.String()
}

// Each type is filled up to the limit, which passes, and then gets one more.
func TestTypeSizes(t *testing.T) {
	const part = "type Part struct { a, b, C int }\nfunc (Part) A() {}\nfunc (*Part) B() {}\n"
	for _, c := range []struct {
		name, before, field string
		fields, methods     int // what field adds
	}{
		{"plain", "", "", 0, 0},
		{"named field", part, "part Part", 1, 0},
		{"embedded", part, "Part", 3, 2},
		{"embedded pointer", part, "*Part", 3, 2},
		{"embedded twice over", part + "type middle struct { Part; d int }", "middle", 4, 2},
		{"from another package", `import "sigrun/internal/q"`, "q.Part", 3, 2},
		{"from outside", `import "sync"`, "sync.RWMutex", 1, 0},
		{"interface", "type i interface { error; A() }", "i", 1, 1},
		{"itself", "", "*t", 1, 0},
	} {
		t.Run(c.name, func(t *testing.T) {
			for extra, want := range []string{"", "struct internal/p.t 26; methods internal/p.t 41"} {
				fields := numbered("f%d int", maxFields-c.fields+extra)
				sources{
					"q/a.go":      part,
					"p/a.go":      c.before + "\ntype t struct {\n" + fields + c.field + "}",
					"p/b.go":      numbered("func (*t) m%d() {}", maxMethods-c.methods+extra),
					"p/a_test.go": "func (*t) helper() {}",
				}.expect(t, "", want)
			}
		})
	}
}

var padding = strings.Repeat("\n", maxUnordered)

// In each case a.go refers to b.go. That always passes if b.go comes first.
func TestFileOrder(t *testing.T) {
	const one = "order internal/p 1"
	for _, c := range []struct{ name, a, b, want string }{
		{"function, counted once", "func f() { g(); g() }", "func g() {}", one},
		{"constant and variable", "var x = c + v", "const c = 1\nvar v int", "order internal/p 2"},
		{"method", "type t int\nfunc f(x t) { x.m() }", "func (t) m() {}", one},
		{"promoted method", "var f = struct{ t }{}.m", "type t int\nfunc (t) m() {}", one},
		{"generic method", "var f, g = t[int].m, t[bool].m", "type t[T any] int\nfunc (t[T]) m() {}", one},
		{"through a type from outside", "import \"sync/atomic\"\nfunc f(p *atomic.Pointer[t]) { p.Load().m() }",
			"type t int\nfunc (t) m() {}", one},
		{"type and field", "func f(x t) { x.hook() }", "type t struct { hook func() }", ""},
		{"interface", "func f(x i) { x.m() }", "type i interface { m() }", ""},
		{"local of the same name", "func f(g func()) { g() }", "func g() {}", ""},
		{"method of the same name", "type s int\nfunc (x s) m() { x.m() }", "type t int\nfunc (t) m() {}", ""},
	} {
		t.Run(c.name, func(t *testing.T) {
			tree := sources{"p/a.go": c.a, "p/b.go": c.b + padding}
			tree.expect(t, "p: a b", c.want)
			tree.expect(t, "p: b a", "")
		})
	}
}

func TestOrderLines(t *testing.T) {
	tree := sources{"p/a.go": "var x = c", "p/b_linux.go": "const c = 1", "p/b_windows.go": "const c = 2", "p/a_test.go": padding}
	tree.expect(t, "", "")
	tree.expect(t, "p: b_linux a", "order-line p 0")

	tree["p/a.go"] += padding
	tree.expect(t, "# A comment.\np: b_linux a", "")
	for line, want := range map[string]string{
		"":                  "order-line p 0",
		"p: a":              "order-line p 0",
		"p: a a b_linux":    "order-line p 0",
		"p: b_linux a gone": "order-line p 0",
		"p: a b_linux":      "order internal/p 1",
	} {
		finding := tree.expect(t, line, want)[0]
		listed := strings.Contains(finding.Text, "a.go -> b_linux.go: c\n")
		if !strings.Contains(finding.Text, "\np: b_linux a\n") || listed != (finding.Size > 0) {
			t.Errorf("%q: got %s", line, finding)
		}
	}
	for _, text := range []string{"p a b", "p:", "p: a\np: b"} {
		if _, err := ParseOrders(text); err == nil {
			t.Errorf("%q: no error", text)
		}
	}
}

func TestBestOrderCutsTheWeakestLink(t *testing.T) {
	ring := fileGraph{"a": {"b": {"x", "y"}}, "b": {"c": {"x"}}, "c": {"d": {"x", "y"}}, "d": {"a": {"x", "y"}}}
	if got, want := ring.bestOrder(nil), []string{"b", "a", "d", "c"}; !slices.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
}

// A name that cannot be resolved would hide its uses, so it must not pass in silence.
func TestTypeCheckFails(t *testing.T) {
	for _, tree := range []sources{
		{"p/a.go": "var x = unknown"},
		{"p/a.go": `import _ "sigrun/internal/q"`, "q/a.go": `import _ "sigrun/internal/p"`},
	} {
		if _, err := tree.typeCheck(t); err == nil {
			t.Errorf("%v: no error", tree)
		}
	}
}
