package guides

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"sigrun/internal/net/client"
	"sigrun/internal/testkit"
	"sigrun/test/harness"
)

// moduleOfPage names the removable module that a page in docs/using describes.
var moduleOfPage = map[string]string{"sketches.md": "bloom", "time-series.md": "timeseries"}

var movedTo = regexp.MustCompile(`^\(error\) MOVED \d+ (\S+)`)

// TestUsingPages runs the cli transcripts of each page in docs/using, in order, against a server with default settings.
// A transcript is a block marked "text", in the notation of the guides.
func TestUsingPages(t *testing.T) {
	dir := filepath.Join(testkit.Root(t), "docs", "using")
	pages, err := os.ReadDir(dir)
	testkit.NoError(t, err)
	for _, page := range pages {
		t.Run(page.Name(), func(t *testing.T) {
			if module, removable := moduleOfPage[page.Name()]; removable {
				testkit.NeedModule(t, module)
			}
			exchanges := readExchanges(t, filepath.Join(dir, page.Name()))
			c := dialAddr(t, startServerFor(t, page.Name()))
			for _, exchange := range exchanges {
				line, want, _ := strings.Cut(exchange, "\n")
				got := enter(t, c, line)
				if moved := movedTo.FindStringSubmatch(got); moved != nil {
					c = dialAddr(t, moved[1])
					got = enter(t, c, line)
				}
				if !matches(got, want) {
					t.Errorf("> %s\n%swant:\n%s", line, got, want)
				}
			}
		})
	}
}

// readExchanges returns each command in the transcripts of a page, followed by the lines of its reply.
func readExchanges(t *testing.T, path string) (exchanges []string) {
	text, err := os.ReadFile(path)
	testkit.NoError(t, err)
	for _, b := range block.FindAllStringSubmatch(string(text), -1) {
		if b[1] == "text" {
			exchanges = append(exchanges, strings.Split(strings.TrimPrefix(b[2], "> "), "\n> ")...)
		}
	}
	if len(exchanges) == 0 {
		t.Fatal("the page has no example")
	}
	return exchanges
}

func startServerFor(t *testing.T, page string) (addr string) {
	if page == "cluster-search.md" {
		testkit.Slow(t)
		return harness.StartCluster(t, 3, harness.Sigrun, harness.Sigrun, harness.Sigrun).Nodes[0].Addr
	}
	return testkit.StartSigrun(t).Addr
}

func dialAddr(t *testing.T, addr string) *client.Conn {
	server := client.Endpoint{Addr: addr}
	c, err := server.Connect(t.Context())
	testkit.NoError(t, err)
	t.Cleanup(c.Close)
	return c
}
