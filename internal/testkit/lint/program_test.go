package lint

import (
	"fmt"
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
func (s sources) expect(t *testing.T, want string) {
	t.Helper()
	program, err := s.typeCheck(t)
	testkit.NoError(t, err)
	var got []string
	for _, finding := range program.Check() {
		got = append(got, fmt.Sprintf("%s %s %d", finding.Rule, finding.Subject, finding.Size))
	}
	if strings.Join(got, "; ") != want {
		t.Fatalf("got %q, want %q", got, want)
	}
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
				}.expect(t, want)
			}
		})
	}
}

func TestFunctionsCountAsMethods(t *testing.T) {
	for function, want := range map[string]string{
		"func f(*t) {}":              "methods internal/p.t 41",
		"func F(t, int) {}":          "methods internal/p.t 41",
		"func f(int, *t) {}":         "",
		"func f() *t { return nil }": "",
	} {
		sources{"p/a.go": "type t int\n" + numbered("func (t) m%d() {}", maxMethods) + function}.expect(t, want)
	}
}

// A name that cannot be resolved would hide a type, so it must not pass in silence.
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
