package smoke

import (
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"regexp"
	"strings"
	"testing"

	"sigrun/internal/testkit"
	"sigrun/test/harness"
)

// browser sends requests to one web server.
type browser struct {
	t            *testing.T
	url, session string
}

// fetch returns the body of a response, which must be a success and contain want.
func (b browser) fetch(method, path, body, want string) []byte {
	b.t.Helper()
	request, err := http.NewRequestWithContext(b.t.Context(), method, b.url+path, strings.NewReader(body))
	testkit.NoError(b.t, err)
	request.Header.Set("Sigrun-Session", b.session)
	response, err := http.DefaultClient.Do(request)
	testkit.NoError(b.t, err)
	defer response.Body.Close()
	got, err := io.ReadAll(response.Body)
	testkit.NoError(b.t, err)
	if response.StatusCode != http.StatusOK || !strings.Contains(string(got), want) {
		b.t.Errorf("%s %s: want %q, got %s: %.500q", path, body, want, response.Status, got)
	}
	return got
}

// consoleCalls are what the screens of the console ask for, in order.
var consoleCalls = []struct{ name, request, want string }{
	{"session", `{}`, "default"},
	{"status", `{}`, "used_memory"},
	{"topology", `{}`, "replica"},
	{"findings", `{}`, "Persistence is off"},
	{"slowlog", `{"kind": "slow", "to": 1099511627776}`, "HSET"},
	{"settings", `{}`, "appendfsync"},
	{"bundle", `{}`, "PK"},
	{"reference", `{}`, "LPOS"},
	{"list", `{"separator": ":", "match": "*small*"}`, "{a}small:json"},
	{"download", `{"command": ["GET", "{a}small:string"]}`, "text-1text-2text-3"},
	{"decode", `{"value": "{\"a\":1}"}`, "JSON"},
	{"complete", `{"line": "SET k v KEE"}`, "KEEPTTL"},
	{"prompt", `{"line": "help lpos", "width": 80}`, "RANK"},
	{"prompt", `{"line": "HGETALL {a}small:hash", "width": 80}`, "field-3"},
	{"prompt", `{"line": "XRANGE {a}small:stream - +", "width": 80}`, "2-1"},
	{"prompt", `{"line": "JSON.GET {a}small:json", "width": 80}`, "member-3"},
	{"prompt", `{"line": "FT.SEARCH books hello", "width": 80}`, "novel"},
	{"prompt", `{"line": "CLIENT LIST", "width": 80}`, "addr"},
	{"prompt", `{"line": "INFO memory", "width": 80}`, "used_memory"},
	{"unlock", `{"unlocked": true}`, ""},
	{"edit", `{"key": "new", "type": "none", "commands": [["SET", "new", "edited"]]}`, "OK"},
	{"run", `{"commands": [["GET", "new"]]}`, "edited"},
	{"logout", `{}`, ""},
}

func TestConsoleAndMetrics(t *testing.T) {
	t.Parallel()
	metricsPort := harness.FreePort(t)
	n := harness.StartFleet(t, sigrun.With("metrics-port "+metricsPort, "slowlog-log-slower-than 0"), sigrun).Primary
	fill(n)
	browser{t: t, url: "http://" + n.Host + ":" + metricsPort}.fetch("GET", "/metrics", "", "connected_slaves 1")

	console := spawn(t, "console --listen 127.0.0.1:0 -p %v", n.Port)
	console.Await("#token=", 1)
	link := regexp.MustCompile(`(http://\S+)/#token=(\S+)`).FindStringSubmatch(console.Output())
	b := browser{t: t, url: link[1]}
	b.fetch("GET", "/", "", "<title>")

	var login struct{ Session string }
	response := b.fetch("POST", "/api/login", fmt.Sprintf(`{"token": %q}`, link[2]), "")
	testkit.NoError(t, json.Unmarshal(response, &login))
	b.session = login.Session
	harness.Await(t, "the tree of keys", func() bool {
		return strings.Contains(string(b.fetch("POST", "/api/tree", `{"separator": ":"}`, "")), "{a}large:")
	})
	for _, call := range consoleCalls {
		b.fetch("POST", "/api/"+call.name, call.request, call.want)
	}
	interrupt(console)
}

func TestConsoleLogsNoSecondLink(t *testing.T) {
	t.Parallel()
	server := testkit.StartSigrun(t, "--requirepass", "secret")
	console := spawn(t, "console --listen 127.0.0.1:0 -a secret -p %v", server.Port)
	console.Await("#token=", 1)
	link := regexp.MustCompile(`(http://\S+)/#token=(\S+)`).FindStringSubmatch(console.Output())
	browser{t: t, url: link[1]}.fetch("POST", "/api/login", fmt.Sprintf(`{"token": %q}`, link[2]), "session")
	interrupt(console)
	if links := strings.Count(console.Output(), "#token="); links != 1 {
		t.Errorf("the log has %d links, want only the used one", links)
	}
}
