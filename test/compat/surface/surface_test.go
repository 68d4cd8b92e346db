package surface

import (
	"errors"
	"flag"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"slices"
	"strings"
	"testing"

	"sigrun/internal/command/catalog"
	"sigrun/internal/testkit"
	"sigrun/test/harness"
)

var update = flag.Bool("update", false, "write the table into the page")

const (
	page   = "../../../docs/reference/command-support.md"
	marker = "<!-- The rest of this page is generated: go test ./test/compat/surface -update -->\n"
)

// surface has the sorted keywords of each command, by its full name in lower case.
type surface map[string][]string

func (s surface) add(name string, keywords ...string) {
	s[name] = slices.Compact(slices.Sorted(slices.Values(slices.Concat(s[name], keywords))))
}

func (s surface) String() string {
	var text strings.Builder
	for _, name := range slices.Sorted(maps.Keys(s)) {
		fmt.Fprintln(&text, strings.Join(append([]string{name}, s[name]...), " "))
	}
	return text.String()
}

func readSurface(t *testing.T, file string) surface {
	text, err := os.ReadFile("testdata/" + file)
	testkit.NoError(t, err)
	s := surface{}
	for line := range strings.Lines(string(text)) {
		if words := strings.Fields(line); words[0] != "#" {
			s.add(words[0], words[1:]...)
		}
	}
	return s
}

// askSurface reads the COMMAND DOCS of a server.
func askSurface(t *testing.T, k harness.Kind) surface {
	s := surface{}
	s.addDocs(k.Start(t).Run("COMMAND DOCS"))
	return s
}

func (s surface) addDocs(docs testkit.Reply) {
	for pair := range slices.Chunk(docs.Elems, 2) {
		arguments, _ := pair[1].Get("arguments")
		s.add(strings.ToLower(pair[0].Text), keywordsOf(arguments)...)
		subcommands, _ := pair[1].Get("subcommands")
		s.addDocs(subcommands)
	}
}

func keywordsOf(arguments testkit.Reply) (keywords []string) {
	for _, a := range arguments.Elems {
		if token, _ := a.Get("token"); token.Text != `""` {
			keywords = append(keywords, strings.Fields(strings.ToUpper(token.Text))...)
		}
		parts, _ := a.Get("arguments")
		keywords = append(keywords, keywordsOf(parts)...)
	}
	return keywords
}

func TestRecordings(t *testing.T) {
	for file, kind := range map[string]harness.Kind{
		"testdata/redis-8.8.recorded.txt":  harness.Redis88,
		"testdata/valkey-9.1.recorded.txt": harness.Valkey,
	} {
		t.Run(kind.Name, func(t *testing.T) {
			got := askSurface(t, kind).String()
			want, err := os.ReadFile(file)
			if errors.Is(err, fs.ErrNotExist) {
				testkit.NoError(t, os.WriteFile(file, []byte(got), 0o644))
			}
			if got != string(want) {
				t.Errorf("%s was missing, or is not what the server says", file)
			}
		})
	}
}

// release is a file of testdata, and what the table shows for a command that it is the first to have.
type release struct{ file, label string }

// families are the columns of the peers, each with its oldest release first.
var families = [][]release{
	{
		{"redis-8.8.recorded.txt", "yes"}, {"redis-8.8-modules.txt", "yes"},
		{"redis-8.10.txt", "8.10"}, {"redis-8.10-modules.txt", "8.10"}, {"redis-8.12.txt", "8.12"},
	},
	{{"valkey-9.1.recorded.txt", "yes"}, {"valkey-9.2.txt", "9.2"}},
}

func TestPageIsUpToDate(t *testing.T) {
	testkit.NeedModule(t, "timeseries")
	testkit.NeedModule(t, "bloom")
	text, err := os.ReadFile(page)
	testkit.NoError(t, err)
	written, shown, found := strings.Cut(strings.ReplaceAll(string(text), "\r\n", "\n"), marker)
	if !found {
		t.Fatalf("%s lacks the line %s", page, marker)
	}

	want := table(t, askSurface(t, harness.Sigrun))
	switch {
	case *update:
		testkit.NoError(t, os.WriteFile(page, []byte(written+marker+want), 0o644))
	case shown != want:
		t.Errorf("the table in %s is out of date; run this test with -update", page)
	}
}

func table(t *testing.T, ours surface) string {
	theirs := surface{}
	labels := make([]map[string]string, len(families))
	for i, releases := range families {
		labels[i] = map[string]string{}
		for _, r := range slices.Backward(releases) {
			for name, keywords := range readSurface(t, r.file) {
				theirs.add(name, keywords...)
				labels[i][name] = r.label
			}
		}
	}

	var text strings.Builder
	text.WriteString("\n| command | Redis 8.8 | Valkey | Sigrun | supported options | missing, or alternative |\n")
	text.WriteString("|---|---|---|---|---|---|\n")
	for _, name := range slices.Sorted(maps.Keys(theirs)) {
		shown := strings.ToUpper(strings.ReplaceAll(name, "|", " "))
		fmt.Fprintf(&text, "| `%s` | %s | %s | %s |\n", shown, labels[0][name], labels[1][name],
			ourCells(t, name, theirs[name], ours))
	}
	return text.String()
}

// ourCells returns the last three cells of a row.
func ourCells(t *testing.T, name string, keywords []string, ours surface) string {
	ourKeywords, served := ours[name]
	if !served {
		container, subcommand, _ := strings.Cut(name, "|")
		// Some modules have subcommands that are mere keywords in the command table.
		served = slices.Contains(ours[container], strings.ToUpper(subcommand))
		ourKeywords = ours[container]
	}
	gap, listed := catalog.GapWith(name)
	if served == listed {
		t.Errorf("%s: served = %t, listed as a gap = %t, want exactly one", name, served, listed)
	}
	if !served {
		return "**no** | | " + gap.Advice
	}

	var have, lack []string
	for _, keyword := range keywords {
		if slices.Contains(ourKeywords, keyword) {
			have = append(have, keyword)
		} else {
			lack = append(lack, keyword)
		}
	}
	if len(lack) > 0 {
		return "**in part** | " + code(have) + " | " + code(lack)
	}
	return "yes | " + code(have) + " |"
}

func code(words []string) string {
	if len(words) == 0 {
		return ""
	}
	return "`" + strings.Join(words, " ") + "`"
}
