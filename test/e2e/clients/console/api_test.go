package console

import (
	"bytes"
	"context"
	"encoding/json"
	"io"
	"net/http"
	"strings"
	"testing"

	"sigrun/internal/base/clock"
	"sigrun/internal/testkit"
	"sigrun/internal/tools/console"
	"sigrun/internal/tools/shared/cmdline"
)

// running is a console in the test's process. Its clock stands still unless the test moves it.
type running struct {
	*console.Console
	t     *testing.T
	clock *clock.Manual
}

// parse reads the arguments of sigrun console, without any variables.
func parse(args ...string) (o console.Options, err error) {
	env := &cmdline.Env{Getenv: func(string) string { return "" }}
	cmd := env.Command(cmdline.Help{}, nil)
	resolve := o.Define(cmd, env)
	if err = cmd.ParseFlags(args); err == nil {
		err = resolve(cmd.Flags().Args())
	}
	return o, err
}

// start takes the arguments of sigrun console.
func start(t *testing.T, args ...string) *running {
	t.Helper()
	options, err := parse(append([]string{"--listen", "127.0.0.1:0"}, args...)...)
	testkit.NoError(t, err)
	manual := clock.NewManual(clock.Real.Wall())
	options.Clock = manual
	c, err := console.Listen(options)
	testkit.NoError(t, err)
	ctx, stop := context.WithCancel(context.Background())
	ended := make(chan error)
	go func() { ended <- c.Serve(ctx) }()
	t.Cleanup(func() {
		stop()
		testkit.NoError(t, <-ended)
	})
	return &running{c, t, manual}
}

type object = map[string]any

// caller uses the API without a browser.
type caller struct {
	*running
	header http.Header
	client *http.Client
}

func (c *running) stranger() *caller { return &caller{c, http.Header{}, http.DefaultClient} }

func (c *running) token() string {
	_, token, _ := strings.Cut(c.Link(), "#token=")
	return token
}

// owner signs in with the printed link.
func (c *running) owner() *caller { return c.stranger().logIn(object{"token": c.token()}) }

func (c *running) user(name, password string) *caller {
	return c.stranger().logIn(object{"user": name, "password": password})
}

func (c *caller) logIn(form object) *caller {
	c.t.Helper()
	var out struct{ Session string }
	c.post("login", form).into(&out)
	return c.with("Sigrun-Session", out.Session)
}

// with returns a caller that sends one more header.
func (c *caller) with(name, value string) *caller {
	other := *c
	other.header = c.header.Clone()
	other.header.Set(name, value)
	return &other
}

func (c *caller) unlocked() *caller {
	c.post("unlock", object{"unlocked": true}).has(http.StatusOK)
	return c
}

type response struct {
	*http.Response
	t    *testing.T
	body string
}

func (c *caller) send(method, path string, body any) response {
	c.t.Helper()
	text, err := json.Marshal(body)
	testkit.NoError(c.t, err)
	request, err := http.NewRequest(method, c.URL()+path, bytes.NewReader(text))
	testkit.NoError(c.t, err)
	request.Header, request.Host = c.header, c.header.Get("Host")
	r, err := c.client.Do(request)
	testkit.NoError(c.t, err)
	defer r.Body.Close()
	text, err = io.ReadAll(r.Body)
	testkit.NoError(c.t, err)
	return response{r, c.t, string(text)}
}

func (c *caller) post(name string, body object) response {
	c.t.Helper()
	return c.send(http.MethodPost, "api/"+name, body)
}

func (c *caller) run(line string) response {
	c.t.Helper()
	return c.post("run", object{"commands": [][]string{strings.Fields(line)}})
}

func (c *caller) prompt(line string, inTransaction bool) response {
	c.t.Helper()
	return c.post("prompt", object{"line": line, "transaction": inTransaction})
}

// await repeats a call until its response has all texts.
func (c *caller) await(name string, body object, texts ...string) (r response) {
	c.t.Helper()
	defer func() {
		if c.t.Failed() {
			c.t.Logf("the last response: %s", r.body)
		}
	}()
	testkit.Eventually(c.t, name+" with "+strings.Join(texts, ", "), func() bool {
		r = c.post(name, body)
		return containsAll(r.body, texts)
	})
	return r
}

// tree waits for the complete tree of all keys.
func (c *caller) tree() response {
	c.t.Helper()
	return c.await("tree", object{"separator": ":"}, `"complete":true`)
}

func containsAll(text string, parts []string) bool {
	for _, part := range parts {
		if !strings.Contains(text, part) {
			return false
		}
	}
	return true
}

func (r response) has(status int, texts ...string) response {
	r.t.Helper()
	if r.StatusCode != status || !containsAll(r.body, texts) {
		r.t.Fatalf("got %d %.2000s\nwant %d with %q", r.StatusCode, r.body, status, texts)
	}
	return r
}

func (r response) lacks(text string) {
	r.t.Helper()
	if strings.Contains(r.body, text) {
		r.t.Fatalf("want no %q in the response, got %.2000s", text, r.body)
	}
}

func (r response) into(out any) {
	r.t.Helper()
	testkit.NoError(r.t, json.Unmarshal([]byte(r.has(http.StatusOK).body), out))
}
