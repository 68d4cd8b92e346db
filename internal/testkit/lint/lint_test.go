package lint

import (
	_ "embed"
	"os"
	"path"
	"strings"
	"testing"
	"testing/fstest"

	"sigrun/internal/testkit"
)

//go:embed deps.txt
var depsText string

//go:embed exceptions.txt
var exceptionsText string

// TestTree holds the whole project to the rules.
func TestTree(t *testing.T) {
	deps, err := ParseDeps(depsText)
	testkit.NoError(t, err)
	exceptions, err := ParseExceptions(exceptionsText)
	testkit.NoError(t, err)
	tree, err := ReadTree(os.DirFS(testkit.Root(t)))
	testkit.NoError(t, err)
	if len(tree.Files) < 20 {
		t.Fatalf("found %d files, want at least 20", len(tree.Files))
	}
	for _, finding := range exceptions.Apply(tree.Check(deps)) {
		t.Error(finding)
	}
}

// testDeps is a small deps.txt for testing the rules.
const testDeps = `
order base sys ds
	storage module ./ ./cmd
order module/json module/* module/builtin
forbid storage/feed -> sys/vfs
private storage/rdb
tests testkit ./test
module golang.org/x/sys: sys
module example.com/check: tests
`

// TestImports checks single imports against the dependency rules.
func TestImports(t *testing.T) {
	for _, c := range []struct {
		file, target string
		allowed      bool
	}{
		{"storage/keyspace/a.go", "sigrun/internal/base/clock", true},
		{"storage/keyspace/a.go", "sigrun/internal/storage/value", true},
		{"base/clock/a.go", "sigrun/internal/storage/keyspace", false},
		{"base/clock/a_test.go", "sigrun/internal/storage/keyspace", true},
		{"storage/keyspace/a.go", "sigrun", false},

		{"module/bloom/cmd/a.go", "sigrun/internal/module/bloom", true},
		{"module/bloom/cmd/a.go", "sigrun/internal/module", true},
		{"module/search/a.go", "sigrun/internal/module/json/doc", true},
		{"module/search/a.go", "sigrun/internal/module/bloom", false},
		{"module/json/a.go", "sigrun/internal/module/bloom", false},
		{"module/builtin/a.go", "sigrun/internal/module/bloom/cmd", true},

		{"storage/aof/a.go", "sigrun/internal/sys/vfs", true},
		{"storage/feed/a.go", "sigrun/internal/sys/vfs", false},

		{"storage/aof/a.go", "sigrun/internal/storage/rdb", true},
		{"storage/aof/a.go", "sigrun/internal/storage/rdb/envelope", false},
		{"storage/rdb/rdbcheck/a.go", "sigrun/internal/storage/rdb/envelope", true},

		{"storage/keyspace/a.go", "sigrun/internal/testkit", false},
		{"storage/keyspace/a_test.go", "sigrun/test/harness", true},
		{"testkit/heaptest/a.go", "sigrun/internal/storage/keyspace", true},

		{"sys/vfs/a.go", "golang.org/x/sys/cpu", true},
		{"base/rng/a.go", "golang.org/x/sys/cpu", false},
		{"base/rng/a.go", "example.com/other", false},
		{"base/rng/a_test.go", "example.com/check/v2", true},
		{"base/rng/a.go", "example.com/check", false},
	} {
		t.Run(c.file+" "+c.target, func(t *testing.T) {
			want := ""
			if !c.allowed {
				want = "import internal/" + path.Dir(c.file) + " " + c.target
			}
			checkRule(t, c.file, `import _ "`+c.target+`"`, want)
		})
	}
}

func TestHeaders(t *testing.T) {
	for header, allowed := range map[string]bool{
		"if err := f(); err != nil {}":         true,
		"if x.n, err = f(); err != nil {}":     true,
		"switch n := f(); { case n > 0: }":     true,
		"switch n := f(); n {}":                true,
		"if n := f(); ready {}":                false,
		"if n++; n > 3 {}":                     false,
		"if n = f(); n > 3 {}":                 false,
		"if f(); ready {}":                     false,
		"if ready {} else if n += 2; n > 3 {}": false,
		"switch n := f(); { case ready: }":     false,
		"switch f(); x.(type) {}":              false,
	} {
		t.Run(header, func(t *testing.T) {
			want := ""
			if !allowed {
				want = "header internal/ds/a.go"
			}
			checkRule(t, "ds/a.go", "func g() { "+header+" }", want)
		})
	}
}

func TestWidth(t *testing.T) {
	fill := func(n int) string { return strings.Repeat("x", n) }
	for _, c := range []struct {
		name, source string
		allowed      bool
	}{
		{"full line", "// " + fill(maxColumns-3), true},
		{"one more", "// " + fill(maxColumns-2), false},
		{"a tab is wide", "\t// " + fill(maxColumns-6), false},
		{"a character is not a byte", "// →" + fill(maxColumns-4), true},
		{"literal alone", "var a = f(\n\"" + fill(maxColumns) + "\")", true},
		{"literal beside code", "var a = \"" + fill(maxColumns) + "\"", false},
		{"two literals", "var a = f(\n\"\", \"" + fill(maxColumns) + "\")", false},
		{"inside a raw literal", "var a = `\n" + fill(2*maxColumns) + "\n`", true},
	} {
		t.Run(c.name, func(t *testing.T) {
			want := ""
			if !c.allowed {
				want = "width internal/ds/a.go"
			}
			checkRule(t, "ds/a.go", c.source, want)
		})
	}
}

// TestRules shows each rule one file that breaks it and wants exactly that
// finding, "rule subject"; none where want is empty.
func TestRules(t *testing.T) {
	long := strings.Repeat("\n", maxFunction)
	for _, c := range []struct{ name, path, source, want string }{
		{"no place", "stray/a.go", "", "place internal/stray"},
		{"alias", "ds/a.go", `import b "sigrun/internal/base"`, "import internal/ds sigrun/internal/base"},

		{"time", "ds/a.go", `import t "time"` + "\nvar a = t.Now()", "door internal/ds/a.go time.Now"},
		{"a type of time", "ds/a.go", `import "time"` + "\nvar a time.Duration", ""},
		{"time's door", "base/clock/a.go", `import "time"` + "\nvar a = time.Now()", ""},
		{"chance in tests", "ds/a_test.go", `import _ "math/rand/v2"`, "door internal/ds/a_test.go math/rand/v2"},
		{"files in tests", "ds/a_test.go", `import "os"` + "\nvar a = os.ReadFile", ""},
		{"files", "ds/a.go", `import "os"` + "\nvar a = os.ReadFile", "door internal/ds/a.go os.ReadFile"},
		{"unsafe", "sys/logs/a.go", `import _ "unsafe"`, "door internal/sys/logs/a.go unsafe"},
		{"unsafe's door", "ds/dict/a.go", `import _ "unsafe"`, ""},

		{"function", "ds/a.go", "func (x *T[K]) f() {" + long + "}", "function internal/ds.T.f"},
		{"test function", "ds/a_test.go", "func f() {" + long + "}", ""},
		{"file", "ds/a.go", strings.Repeat("\n", maxFile), "file internal/ds/a.go"},
		{"hard file", "ds/a.go", strings.Repeat("\n", hardFile), "hard-file internal/ds/a.go"},
		{"generated file", "ds/a.go", "// Code generated by x. DO NOT EDIT.\n" + strings.Repeat("\n", hardFile), ""},
		{"test file", "ds/a_test.go", strings.Repeat("\n", maxFile), ""},

		{"bare function", "ds/a.go", "func F() {}", "comment internal/ds.F"},
		{"bare method", "ds/a.go", "func (t *T) F() {}", "comment internal/ds.T.F"},
		{"method of a local type", "ds/a.go", "func (t *t) F() {}", ""},
		{"bare type", "ds/a.go", "type T int", "comment internal/ds.T"},
		{"commented group", "ds/a.go", "// All of them.\nconst (\nA = 1\nB = 2\n)", ""},
		{"bare constant", "ds/a.go", "const (\nA = 1 // first\nB = 2\n)", "comment internal/ds.B"},
		{"note", "ds/a.go", "// TO" + "DO: later", "note internal/ds/a.go"},
	} {
		t.Run(c.name, func(t *testing.T) { checkRule(t, c.path, c.source, c.want) })
	}
}

// checkRule checks one file under internal/, with the given text after its package clause.
func checkRule(t *testing.T, name, source, want string) {
	t.Helper()
	name = "internal/" + name
	folder := path.Dir(name)
	tree, err := ReadTree(fstest.MapFS{
		name:               {Data: []byte("package p\n" + source)},
		folder + "/doc.go": {Data: []byte("// Package p is well described.\npackage p\n")},
	})
	testkit.NoError(t, err)
	deps, err := ParseDeps(testDeps)
	testkit.NoError(t, err)
	var got []string
	for _, finding := range tree.Check(deps) {
		if finding.Where != folder+"/doc.go:1" {
			got = append(got, finding.Rule+" "+finding.Subject)
		}
	}
	if strings.Join(got, "; ") != want {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestPackageComment(t *testing.T) {
	for _, c := range []struct {
		sources []string
		want    int
	}{
		{[]string{"// Package p owns p.\npackage p"}, 0},
		{[]string{"package p"}, 1},
		{[]string{"// About p.\npackage p"}, 1},
		{[]string{"// Package p owns p.\npackage p", "// Package p also.\npackage p"}, 1},
		{[]string{"// Command p does p.\npackage main"}, 0},
	} {
		tree := fstest.MapFS{}
		for i, source := range c.sources {
			tree["internal/rng/"+string(rune('a'+i))+".go"] = &fstest.MapFile{Data: []byte(source)}
		}
		parsed, err := ReadTree(tree)
		testkit.NoError(t, err)
		if got := checkComments(parsed); len(got) != c.want {
			t.Errorf("%q: got %v, want %d findings", c.sources, got, c.want)
		}
	}
}

func TestExceptions(t *testing.T) {
	e, err := ParseExceptions("# c\nfunction a.f 80 -- long table\ndoor b os.Exit -- last resort\n")
	testkit.NoError(t, err)
	got := e.Apply([]Finding{
		{Rule: "function", Subject: "a.f", Size: 80},
		{Rule: "function", Subject: "a.f", Size: 81},
		{Rule: "function", Subject: "a.g", Size: 71},
	})
	if len(got) != 3 || got[0].Size != 81 || got[1].Subject != "a.g" ||
		!strings.Contains(got[2].Text, "no longer needed") {
		t.Errorf("got %v, want findings for size 81, a.g and an unused exception", got)
	}
	for _, text := range []string{"function a.f -- why", "door b os.Exit", "door", "function a.f 80 -- "} {
		if _, err := ParseExceptions(text); err == nil {
			t.Errorf("ParseExceptions(%q) succeeded, want an error", text)
		}
	}
}
