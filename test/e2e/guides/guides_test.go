// Package guides runs the commands of the short guides.
package guides

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"sigrun/internal/net/client"
	"sigrun/internal/testkit"
	"sigrun/internal/tools/cli/pretty"
	"sigrun/internal/tools/cli/syntax"
)

var (
	block  = regexp.MustCompile("(?ms)^```(\\w*)\n(.*?)^```$")
	spaces = regexp.MustCompile(` +`)
)

// TestGuides starts a server with the first block of each guide as its config file. In the other blocks, it sends each
// line that begins with "> ", and expects the cli's prompt to show the lines that follow.
func TestGuides(t *testing.T) {
	for _, name := range []string{"cache", "sessions", "job-queue", "ai-search", "production"} {
		t.Run(name, func(t *testing.T) {
			text, err := os.ReadFile(filepath.Join(testkit.Root(t), "docs", "guides", name+".md"))
			testkit.NoError(t, err)
			blocks := block.FindAllStringSubmatch(string(text), -1)
			if len(blocks) < 2 || blocks[0][1] != "conf" {
				t.Fatal("expected a config file, and then commands")
			}
			c := connect(t, blocks[0][2])
			for _, b := range blocks[1:] {
				for exchange := range strings.SplitSeq(strings.TrimPrefix(b[2], "> "), "\n> ") {
					line, want, _ := strings.Cut(exchange, "\n")
					if got := enter(t, c, line); !matches(got, want) {
						t.Errorf("> %s\n%swant:\n%s", line, got, want)
					}
				}
			}
		})
	}
}

func connect(t *testing.T, config string) *client.Conn {
	path := filepath.Join(t.TempDir(), "guide.conf")
	testkit.NoError(t, os.WriteFile(path, []byte(config), 0o600))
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
