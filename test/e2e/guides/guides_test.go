// Package guides checks the guides against the applications in examples/, using only Go. `make test-exhaustive` runs
// the applications.
package guides

import (
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"sigrun/internal/net/client"
	"sigrun/internal/testkit"
	"sigrun/internal/tools/shared/pretty"
	"sigrun/internal/tools/shared/syntax"
)

var (
	block  = regexp.MustCompile("(?ms)^```(\\w*)\n(.*?)^```$")
	spaces = regexp.MustCompile(` +`)
	// quote matches a block whose first line is a comment with the path of an example's file.
	quote = regexp.MustCompile(`(?s)^(?:#|//) (examples/\S+)\n(.+)`)
)

// guides are the names of both the pages and their directories in examples/.
var guides = []string{"cache", "sessions", "job-queue", "ai-search", "production", "teams", "backup"}

// TestGuidesQuoteTheirExamples requires config files to be quoted in full, and code in consecutive whole lines.
func TestGuidesQuoteTheirExamples(t *testing.T) {
	for _, name := range guides {
		t.Run(name, func(t *testing.T) {
			for _, body := range blocks(t, name, "conf") {
				if quoted, file := resolve(t, body); quoted != file {
					t.Errorf("this block differs from its file:\n%s", body)
				}
			}
			code := blocks(t, name, "python", "js")
			if len(code) == 0 && hasProgram(t, name) {
				t.Error("the guide quotes no code")
			}
			for _, body := range code {
				if quoted, file := resolve(t, body); !strings.Contains("\n"+file, "\n"+quoted) {
					t.Errorf("this block differs from its file:\n%s", body)
				}
			}
		})
	}
}

// Each example has its own copy, so that it still works when it is copied out of the repository.
func TestExamplesUseTheSameEmbedding(t *testing.T) {
	if read(t, "examples/ai-search/embedding.py") != read(t, "examples/agent-memory/embedding.py") {
		t.Error("the two copies of embedding.py differ")
	}
}

// TestGuides starts a server with each guide's config file. In the text blocks, it sends each line that begins
// with "> ", and expects the cli's prompt to show the lines that follow.
func TestGuides(t *testing.T) {
	for _, name := range guides {
		t.Run(name, func(t *testing.T) {
			c := connect(t, name)
			for _, body := range blocks(t, name, "text") {
				for exchange := range strings.SplitSeq(strings.TrimPrefix(body, "> "), "\n> ") {
					line, want, _ := strings.Cut(exchange, "\n")
					if got := enter(t, c, line); !matches(got, want) {
						t.Errorf("> %s\n%swant:\n%s", line, got, want)
					}
				}
			}
		})
	}
}

// hasProgram reports whether a guide's example consists of more than its config file.
func hasProgram(t *testing.T, guide string) bool {
	files, err := os.ReadDir(filepath.Join(testkit.Root(t), "examples", guide))
	testkit.NoError(t, err)
	return len(files) > 1
}

// read returns a file, given its path from the root of the repository.
func read(t *testing.T, path string) string {
	text, err := os.ReadFile(filepath.Join(testkit.Root(t), path))
	testkit.NoError(t, err)
	return string(text)
}

// blocks returns the text of a guide's code blocks in the given languages.
func blocks(t *testing.T, guide string, languages ...string) (bodies []string) {
	for _, match := range block.FindAllStringSubmatch(read(t, "docs/guides/"+guide+".md"), -1) {
		if slices.Contains(languages, match[1]) {
			bodies = append(bodies, match[2])
		}
	}
	return bodies
}

// resolve returns the lines that a block quotes, and the contents of the file that it names.
func resolve(t *testing.T, body string) (quoted, file string) {
	match := quote.FindStringSubmatch(body)
	if match == nil {
		t.Fatalf("this block does not start with a comment that names its file:\n%s", body)
	}
	return match[2], read(t, match[1])
}

func connect(t *testing.T, guide string) *client.Conn {
	path := filepath.Join(testkit.Root(t), "examples", guide, "sigrun.conf")
	server := client.Endpoint{Addr: testkit.StartSigrun(t, path).Addr}
	c, err := server.Connect(t.Context())
	testkit.NoError(t, err)
	t.Cleanup(c.Close)
	return c
}

func enter(t *testing.T, c *client.Conn, line string) string {
	words, ok := syntax.Split(line)
	if !ok {
		t.Fatalf("unbalanced quotes: %s", line)
	}
	reply, err := c.Do(words...)
	if reply.Err == nil {
		testkit.NoError(t, err)
	}
	return pretty.Printer{Width: 120}.Reply(words, reply)
}

// matches ignores the widths of columns. In want, … stands for any text.
func matches(got, want string) bool {
	pattern := spaces.ReplaceAllString(regexp.QuoteMeta(strings.TrimSpace(want)), " +")
	return regexp.MustCompile("(?s)^" + strings.ReplaceAll(pattern, "…", ".*") + "\n$").MatchString(got)
}
