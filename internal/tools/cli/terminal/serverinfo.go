package terminal

import (
	"context"
	"slices"
	"strings"
	"time"

	"sigrun/internal/base/clock"
	"sigrun/internal/net/client"
	"sigrun/internal/tools/cli/session"
	"sigrun/internal/tools/shared/pretty"
	"sigrun/internal/tools/shared/syntax"
)

// Limits that keep the queries for prompts and completion from burdening the server or delaying the user.
const (
	askTimeout = 2 * time.Second // per query, unless -t allows more
	roleTTL    = 5 * time.Second
	scanCalls  = 20 // for one completion
	scanCount  = "500"
	maxNames   = 200
)

// serverInfo asks the server what the prompt and the completion need to know. It uses connections of
// its own, because the user's may be in a transaction or subscribed. It never reports a failure:
// a user who may not run its commands just gets less help.
type serverInfo struct {
	session *session.Session
	docs    syntax.Docs
	role    string // "" if unknown
	cluster bool

	hasDocs   bool         // docs came from a server, not from the built-in table
	server    string       // mode, name and version of the server that sent docs
	checked   *client.Conn // the session's connection when role was asked
	checkedAt clock.Mono
}

func newServerInfo(s *session.Session) *serverInfo {
	return &serverInfo{session: s, docs: syntax.FromReply(client.Reply{})}
}

// withConn calls f with a new connection, unless there is none to be had.
func (si *serverInfo) withConn(f func(*client.Conn)) {
	e := si.session.Endpoint
	e.DB = si.session.State.DB
	ctx, cancel := context.WithTimeout(context.Background(), max(askTimeout, e.DialTimeout))
	defer cancel()
	if c, err := e.Connect(ctx); err == nil {
		context.AfterFunc(ctx, c.Close)
		f(c)
	}
}

func (si *serverInfo) ask(command ...string) (r client.Reply) {
	si.withConn(func(c *client.Conn) { r, _ = c.Do(command...) })
	return r
}

// refresh updates the role and the docs, if they may have changed.
func (si *serverInfo) refresh() {
	newConn := si.checked != si.session.Conn
	if !newConn && clock.Real.Mono().Sub(si.checkedAt) < roleTTL {
		return
	}

	si.role = ""
	si.withConn(func(c *client.Conn) {
		hello, _ := c.Do("HELLO") // unlike ROLE and INFO, every user may run it
		mode := hello.Field("mode").Text
		si.cluster = mode == "cluster"
		si.role = strings.Replace(pretty.Escape(hello.Field("role").Text, ""), "master", "primary", 1)
		if mode == "sentinel" {
			si.role = mode
		}

		// The docs are large, and a cluster's nodes have the same.
		server := mode + hello.Field("server").Text + hello.Field("version").Text
		sameDocs := si.hasDocs && si.cluster && server == si.server
		if newConn && !sameDocs {
			reply, err := c.Do("COMMAND", "DOCS")
			si.docs = syntax.FromReply(reply)
			si.hasDocs = err == nil
			si.server = server
		}
	})
	si.checked = si.session.Conn
	si.checkedAt = clock.Real.Mono()
}

// invalidating are the commands that may change the server's role or commands, or what the user may see of them.
var invalidating = []string{
	"auth", "hello", "reset", "replicaof", "slaveof", "failover", "module", "cluster replicate", "cluster failover",
}

// ran notes that the user has run a command.
func (si *serverInfo) ran(command []string) {
	if syntax.Is(command, invalidating...) {
		si.checked = nil
	}
}

// scan returns some names that start with prefix. command is SCAN, or its like with a key.
// Each name is the first of stride elements. complete says that there are no others.
func (si *serverInfo) scan(
	command []string, prefix string, stride int, options ...string,
) (names []string, complete bool) {
	pattern := strings.NewReplacer(`\`, `\\`, "*", `\*`, "?", `\?`, "[", `\[`).Replace(prefix) + "*"
	si.withConn(func(c *client.Conn) {
		cursor := "0"
		for calls := 0; calls < scanCalls && len(names) < maxNames && !complete; calls++ {
			args := []string{cursor, "MATCH", pattern, "COUNT", scanCount}
			r, err := c.Do(slices.Concat(command, args, options)...)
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
