package terminal

import (
	"context"
	"slices"
	"strings"
	"time"

	"sigrun/internal/base/clock"
	"sigrun/internal/net/client"
	"sigrun/internal/tools/cli/pretty"
	"sigrun/internal/tools/cli/session"
	"sigrun/internal/tools/cli/syntax"
)

// Limits that keep the scout from burdening the server, or making the user wait.
const (
	patience  = 2 * time.Second // for a question, unless -t allows more
	roleLife  = 5 * time.Second
	scanCalls = 20 // for one completion
	scanCount = "500"
	maxNames  = 200
)

// scout asks the server what the prompt and the completion need to know. It uses connections of
// its own, because the user's may be in a transaction or subscribed. It never reports a failure:
// a user who may not run its commands just gets less help.
type scout struct {
	session *session.Session
	docs    syntax.Docs
	role    string // "" if unknown
	cluster bool

	hasDocs   bool         // they come from a server
	server    string       // the name and version of that server
	checked   *client.Conn // the session's connection when role was asked
	checkedAt int64        // monotonic nanoseconds
}

func newScout(s *session.Session) *scout {
	return &scout{session: s, docs: syntax.FromReply(client.Reply{})}
}

// visit calls f with a new connection, unless there is none to be had.
func (sc *scout) visit(f func(*client.Conn)) {
	e := sc.session.Endpoint
	e.DB = sc.session.State.DB
	ctx, cancel := context.WithTimeout(context.Background(), max(patience, e.DialTimeout))
	defer cancel()
	if c, err := e.Connect(ctx); err == nil {
		context.AfterFunc(ctx, c.Close)
		f(c)
	}
}

func (sc *scout) ask(command ...string) (r client.Reply) {
	sc.visit(func(c *client.Conn) { r, _ = c.Do(command...) })
	return r
}

// refresh updates the role and the docs, if they may have changed.
func (sc *scout) refresh() {
	if sc.checked == sc.session.Conn && clock.Real.Mono()-sc.checkedAt < int64(roleLife) {
		return
	}
	isNew := sc.checked != sc.session.Conn
	sc.role = ""
	sc.visit(func(c *client.Conn) {
		hello, _ := c.Do("HELLO") // unlike ROLE and INFO, every user may run it
		sc.role = strings.Replace(pretty.Escape(hello.Field("role").Text, ""), "master", "primary", 1)
		mode := hello.Field("mode").Text
		sc.cluster = mode == "cluster"
		if mode == "sentinel" {
			sc.role = mode
		}
		// The docs are large, and a cluster's nodes have the same.
		server := mode + hello.Field("server").Text + hello.Field("version").Text
		if isNew && (!sc.hasDocs || !sc.cluster || server != sc.server) {
			r, err := c.Do("COMMAND", "DOCS")
			sc.docs, sc.hasDocs, sc.server = syntax.FromReply(r), err == nil, server
		}
	})
	sc.checked, sc.checkedAt = sc.session.Conn, clock.Real.Mono()
}

// ran notes that the user has run a command.
func (sc *scout) ran(command []string) {
	if session.Is(command, "auth", "hello", "reset", "replicaof", "slaveof", "failover", "module", "cluster replicate", "cluster failover") {
		sc.checked = nil
	}
}

// scan returns some names that start with prefix. command is SCAN, or its like with a key.
// Each name is the first of stride elements. complete says that there are no others.
func (sc *scout) scan(command []string, prefix string, stride int, options ...string) (names []string, complete bool) {
	pattern := strings.NewReplacer(`\`, `\\`, "*", `\*`, "?", `\?`, "[", `\[`).Replace(prefix) + "*"
	sc.visit(func(c *client.Conn) {
		cursor := "0"
		for calls := 0; calls < scanCalls && len(names) < maxNames && !complete; calls++ {
			r, err := c.Do(slices.Concat(command, []string{cursor, "MATCH", pattern, "COUNT", scanCount}, options)...)
			if err != nil {
				return
			}
			for entry := range slices.Chunk(r.At(1).Elems, stride) {
				names = append(names, entry[0].Text)
			}
			cursor = r.At(0).Text
			complete = cursor == "0"
		}
	})
	slices.Sort(names)
	names = slices.Compact(names)
	return names[:min(len(names), maxNames)], complete && len(names) <= maxNames
}
