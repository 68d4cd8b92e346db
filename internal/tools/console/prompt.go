package console

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"sync"

	"sigrun/internal/net/client"
	"sigrun/internal/net/resp"
	"sigrun/internal/tools/console/policy"
	"sigrun/internal/tools/shared/gateway"
	"sigrun/internal/tools/shared/pretty"
	"sigrun/internal/tools/shared/remote"
	"sigrun/internal/tools/shared/syntax"
	"sigrun/internal/tools/shared/topology"
)

const (
	maxPrompts = 8         // per session; the least recently used is closed beyond this
	maxLine    = 512 << 10 // bytes
	maxOutput  = 256 << 10 // bytes of a formatted reply
)

// prompt is the connection of one tab's prompt. MULTI, SELECT and BLPOP need one of their own.
type prompt struct {
	tab    string
	target gateway.Target
	conn   *remote.Conn
	transaction
}

// transaction is the state that EXEC and DISCARD end.
type transaction struct {
	inMulti  bool
	watching bool
	changes  bool     // a queued command needs an unlocked session
	refused  []string // the last line, if the console has refused it
	spoiled  bool     // the console has refused a line since MULTI, so EXEC must fail
}

// prompts is the idle prompts of a session. It is safe for concurrent use. The zero value is empty.
type prompts struct {
	mu     sync.Mutex
	idle   []*prompt // most recently used last
	closed bool
}

// take removes and returns the prompt of a tab, or nil.
func (all *prompts) take(tab string) *prompt {
	all.mu.Lock()
	defer all.mu.Unlock()
	i := slices.IndexFunc(all.idle, func(p *prompt) bool { return p.tab == tab })
	if i < 0 {
		return nil
	}
	p := all.idle[i]
	all.idle = slices.Delete(all.idle, i, i+1)
	return p
}

func (all *prompts) put(p *prompt) {
	all.mu.Lock()
	defer all.mu.Unlock()
	all.idle = append(all.idle, p)
	if all.closed || len(all.idle) > maxPrompts {
		all.idle[0].conn.Close()
		all.idle = slices.Delete(all.idle, 0, 1)
	}
}

func (all *prompts) closeAll() {
	all.mu.Lock()
	defer all.mu.Unlock()
	for _, p := range all.idle {
		p.conn.Close()
	}
	all.idle, all.closed = nil, true
}

type promptRequest struct {
	gateway.Target
	Tab          string
	Line         string
	Width        int  // in columns
	AllPrimaries bool // run on every primary of the cluster
	Transaction  bool // the tab has sent WATCH or MULTI, and relies on its connection
}

type promptResponse struct {
	Output      string `json:"output"` // as sigrun cli prints it, with the same escape sequences for colours
	DB          int    `json:"db"`
	Transaction bool   `json:"transaction"`
	Secret      bool   `json:"secret"` // the line must stay out of the history
}

// prompt runs a line. If the browser gives up, the connection closes, which ends a command that blocks.
func (r *request) prompt(in promptRequest) (any, error) {
	if len(in.Line) > maxLine {
		return nil, &failure{http.StatusBadRequest, "request", "The prompt accepts at most 512 KB."}
	}
	line, ok := syntax.Split(in.Line)
	if !ok || len(line) == 0 {
		return nil, &failure{http.StatusBadRequest, "quote", "A quote is not closed."}
	}
	out := promptResponse{DB: in.DB, Transaction: in.Transaction, Secret: syntax.MayHoldSecret(line)}
	if strings.EqualFold(line[0], "help") {
		out.Output = help(line[1:], in.Width)
		return out, nil
	}
	if mayBeSeveralCommands(in.Line, line) {
		return nil, &failure{http.StatusBadRequest, "lines", "Send one command at a time. Keep writes on one line."}
	}
	var err error
	if in.AllPrimaries && !in.Transaction {
		out.Output, err = r.runOnPrimaries(in, line)
		return out, err
	}
	p, err := r.openPrompt(in)
	if err != nil {
		return nil, err
	}
	if err := p.admit(r.caller(in.Node), line); err != nil {
		r.session.prompts.put(p)
		return nil, err
	}
	reply, err := p.run(r.ctx, line)
	if err != nil {
		p.conn.Close()
		return nil, fmt.Errorf("%w. The command may have run", err)
	}
	out.DB, out.Transaction = p.target.DB, p.inMulti || p.watching
	r.session.prompts.put(p)
	if node, asks, redirected := r.session.gateway.Redirection(reply.Err); redirected && !in.Transaction {
		out.Output = "-> " + pretty.Escape(node, "") + "\n"
		reply, err = r.runElsewhere(gateway.Target{Node: node, DB: in.DB}, line, asks)
	}
	out.Output += format(line, reply, in.Width)
	return out, err
}

// mayBeSeveralCommands reports whether a write has a line break outside of quotes. If those are pasted commands, DEL
// would take the later ones for keys. A schema may span lines, since it takes no arbitrary words.
func mayBeSeveralCommands(text string, words []string) bool {
	if !policy.Changes(words) || strings.EqualFold(words[0], "ft.create") {
		return false
	}
	marked, _ := syntax.Split(strings.ReplaceAll(strings.TrimSpace(text), "\n", " mark "))
	return len(marked) != len(words)
}

// admit returns why a line may not be sent. As in the server, a refusal spoils an open transaction. The exception is
// a line that comes again at once, as it does after the user has unlocked the session.
func (p *prompt) admit(caller policy.Caller, line []string) error {
	if p.refused != nil && !slices.Equal(p.refused, line) {
		p.spoiled = true
	}
	p.refused = nil
	caller.OwnConn = true
	err := caller.Check(line)
	if !p.inMulti {
		return err
	}
	switch name := strings.ToLower(line[0]); {
	case name == "exec" && p.changes && !caller.Unlocked:
		return &policy.Refusal{Code: policy.Locked, Message: "EXEC would make changes, and this session is read-only"}
	case name == "select":
		err = &failure{http.StatusBadRequest, "select", "The console does not send SELECT in a transaction."}
	}
	if err != nil {
		p.refused = line
	}
	return err
}

// openPrompt returns the tab's prompt, with a new connection if it needs one.
func (r *request) openPrompt(in promptRequest) (*prompt, error) {
	// The prompt's own connection cannot present the credentials again inside a transaction.
	if err := r.session.gateway.Verify(r.ctx, in.Node); err != nil {
		return nil, err
	}
	if p := r.session.prompts.take(in.Tab); p != nil {
		if p.target == in.Target && (p.inMulti || p.watching) == in.Transaction && p.conn.Alive() {
			return p, nil
		}
		p.conn.Close()
	}
	if in.Transaction {
		return nil, &failure{
			http.StatusConflict, "transaction",
			"The connection closed, which discarded the transaction. This command was not sent.",
		}
	}
	conn, err := r.session.gateway.Dial(r.ctx, in.Target)
	return &prompt{tab: in.Tab, target: in.Target, conn: conn}, err
}

// run sends a line, and follows the state of the connection. An error reply is no error here.
func (p *prompt) run(ctx context.Context, line []string) (reply client.Reply, err error) {
	name := strings.ToLower(line[0])
	if name == "exec" && p.spoiled {
		_, err := p.run(ctx, []string{"DISCARD"})
		return client.Reply{Kind: resp.Error, Err: errors.New("EXECABORT the console rejected a command")}, err
	}
	replies, err := p.conn.Pipeline(ctx, line)
	reply, err = client.Reply{Elems: replies}.At(0), gateway.Explain(p.conn.Addr, err)
	aborted := remote.HasCode(reply.Err, "EXECABORT", "MOVED", "ASK", "CROSSSLOT", "CLUSTERDOWN", "TRYAGAIN")
	switch {
	case name == "exec" && (aborted || reply.Err == nil), name == "discard" && reply.Err == nil:
		p.transaction = transaction{}
	case err != nil || reply.Err != nil:
	case p.inMulti:
		p.changes = p.changes || policy.Changes(line)
	case name == "multi":
		p.inMulti = true
	case name == "watch", name == "unwatch":
		p.watching = name == "watch"
	case name == "select" && len(line) == 2:
		p.target.DB, _ = strconv.Atoi(line[1]) // the server has accepted it
	}
	return reply, err
}

// runElsewhere follows a redirection, over a connection that may block as long as the prompt's own.
func (r *request) runElsewhere(t gateway.Target, line []string, asks bool) (client.Reply, error) {
	if strings.EqualFold(line[0], "watch") {
		return client.Reply{}, fmt.Errorf("the key is on %s; choose that node for a transaction", t.Node)
	}
	conn, err := r.session.gateway.Dial(r.ctx, t)
	if err != nil {
		return client.Reply{}, err
	}
	defer conn.Close()
	p := prompt{conn: conn}
	if asks {
		if reply, err := p.run(r.ctx, []string{"ASKING"}); err != nil {
			return reply, err
		}
	}
	return p.run(r.ctx, line)
}

// runOnPrimaries follows no redirection, or a write to a key would run once for each node.
func (r *request) runOnPrimaries(in promptRequest, line []string) (string, error) {
	if err := r.check("all primaries", line); err != nil {
		return "", err
	}
	primaries, err := topology.Primaries(r.ctx, r.session.gateway, in.Node)
	if err != nil {
		return "", err
	}
	var output strings.Builder
	for _, node := range primaries {
		reply, err := r.runElsewhere(gateway.Target{Node: node, DB: in.DB}, line, false)
		if err != nil {
			reply = client.Reply{Kind: resp.Error, Err: err}
		}
		output.WriteString(pretty.Escape(node, "") + "\n" + format(line, reply, in.Width))
	}
	return output.String(), nil
}

func format(line []string, reply client.Reply, width int) string {
	text := pretty.Printer{Colour: true, Width: max(width, 80)}.Reply(line, reply)
	if len(text) > maxOutput {
		return fmt.Sprintf("%s\n(%d more bytes)\n", strings.ToValidUTF8(text[:maxOutput], ""), len(text)-maxOutput)
	}
	return text
}
