package console

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"sigrun/internal/command"
	"sigrun/internal/net/client"
	"sigrun/internal/telemetry/prefixes"
	"sigrun/internal/tools/console/keys"
	"sigrun/internal/tools/reference"
	"sigrun/internal/tools/shared/bulk"
	"sigrun/internal/tools/shared/gateway"
	"sigrun/internal/tools/shared/syntax"
)

func (r *request) reference(struct{}) (any, error) {
	return map[string]any{
		"groups": reference.Groups(), "commands": reference.Commands(), "settings": reference.Settings(),
		"errors": reference.CommonErrors(),
	}, nil
}

// help returns the output for "help TOPIC" at the prompt.
func help(topic []string, width int) string {
	text := reference.Terminal{Width: width}.Help(cmp.Or(strings.Join(topic, " "), "@"))
	return cmp.Or(text, "There is no such command, setting or @group.\n")
}

type completeRequest struct {
	gateway.Target
	Line  string // up to the cursor
	Names bool   // the user has pressed Tab, so the server may be asked for names
}

type completion struct {
	Hint    string   `json:"hint"` // what may follow, or else the mistake
	Mistake bool     `json:"mistake"`
	Open    bool     `json:"open"`  // a quote is not closed
	Typed   string   `json:"typed"` // the end of the line that a choice replaces
	Choices []choice `json:"choices"`
}

type choice struct {
	Text    string `json:"text"`
	Summary string `json:"summary"`
}

const (
	maxChoices = 60
	maxHinted  = 2048 // bytes of a line; the cost of a hint grows faster than the line
)

// complete gives the hints and completions of sigrun cli.
func (r *request) complete(in completeRequest) (any, error) {
	if len(in.Line) > maxHinted {
		return completion{Choices: []choice{}}, nil
	}
	docs := syntax.FromReply(client.Reply{})
	line := syntax.Parse(strings.TrimPrefix(in.Line, "help "))
	finished, partial := line.Finished()
	before, whole := docs.Match(finished), docs.Match(line.Words)
	if line.Typing && whole.Problem != "" && before.Viable(partial) {
		whole = before
	}
	out := completion{Hint: whole.Hint(), Mistake: whole.Problem != "", Open: line.Open, Choices: []choice{}}
	if out.Mistake {
		out.Hint = fmt.Sprintf("%.20s: %s", line.Words[len(whole.Roles)-1], whole.Problem)
	}
	if line.Typing {
		last := line.Spans[len(line.Spans)-1]
		out.Typed = in.Line[len(in.Line)-(last.End-last.Start):]
	}
	for _, k := range before.Keywords(partial) {
		out.Choices = append(out.Choices, choice(k))
	}
	if in.Names && before.Command != nil {
		for _, name := range r.names(in.Target, before, partial) {
			if strings.HasPrefix(name, partial) {
				out.Choices = append(out.Choices, choice{Text: syntax.Quote(name)})
			}
		}
	}
	out.Choices = out.Choices[:min(len(out.Choices), maxChoices)]
	return out, nil
}

// names returns keys, indexes or settings for the next argument. A failure only leaves nothing to offer.
func (r *request) names(t gateway.Target, m syntax.Match, prefix string) (names []string) {
	for _, arg := range m.Values() {
		switch {
		case m.IsIndex(arg):
			indexes, _ := r.session.gateway.Do(r.ctx, t, "FT._LIST")
			names = indexes.Texts()
		case arg.Type == command.ArgKey:
			filter := bulk.Filter{Target: t, Separator: ":", Match: gateway.Bytes(prefixes.Glob(prefix, ":") + "*")}
			page, _ := keys.List(r.ctx, r.session.gateway, filter, "", keys.Position{})
			for _, k := range cmp.Or(page, &keys.Page{}).Keys {
				names = append(names, string(k.Name))
			}
		case arg.Name == "parameter":
			for _, s := range reference.Settings() {
				names = append(names, s.Name)
			}
		}
	}
	slices.Sort(names)
	return slices.Compact(names)
}
