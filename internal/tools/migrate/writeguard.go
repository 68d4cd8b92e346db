package migrate

import (
	"context"
	"fmt"
	"maps"
	"strings"

	"sigrun/internal/command"
	"sigrun/internal/module/builtin"
	"sigrun/internal/net/client"
	"sigrun/internal/tools/shared/remote"
)

// commandCounts has numbers of calls by the command's name in lower case.
type commandCounts = map[string]int64

// writeGuard notices when a client writes to a primary of the target. It compares the server's commandstats with what
// the copier has sent. Its methods take a function that returns those counts since the copier's last start.
type writeGuard struct {
	incarnation string        // changes when the server has restarted, or has been a replica meanwhile
	baseline    commandCounts // the most writes that the server can have counted at the copier's last start
	lastCalls   commandCounts // of all commands, at the last check
}

func incarnationOf(info client.Info) string {
	return info["run_id"] + info["master_replid"] + info["quorum_term"]
}

// restart sets the baseline for the next start of the copier. It fails if a client has written since the last start.
func (g *writeGuard) restart(ctx context.Context, p *server, sent func() commandCounts) error {
	calls, err := readCalls(ctx, p)
	if err != nil {
		return err
	}
	next := writeGuard{incarnation: incarnationOf(p.info), baseline: writesIn(calls), lastCalls: calls}
	if g.incarnation == next.incarnation && !g.wasReset(calls) {
		// The server may not have run all commands yet that the copier has sent.
		if next.baseline, err = g.checkWrites(p, calls, sent()); err != nil {
			return err
		}
	}
	*g = next
	return nil
}

// check fails if a client has written, and returns errCompareAgain if the server can no longer tell.
func (g *writeGuard) check(ctx context.Context, p *server, sent func() commandCounts) error {
	calls, err := readCalls(ctx, p)
	if err != nil {
		return err
	}
	if g.wasReset(calls) {
		return fmt.Errorf("%w, because the statistics of %s have been reset", errCompareAgain, p.Addr)
	}
	g.lastCalls = calls
	_, err = g.checkWrites(p, calls, sent()) // read second, so that it includes all that the server has counted
	return err
}

// wasReset reports whether any count has fallen. After CONFIG RESETSTAT some always have, because the tool sends
// several commands only when a copy begins.
func (g *writeGuard) wasReset(calls commandCounts) bool {
	for name, before := range g.lastCalls {
		if calls[name] < before {
			return true
		}
	}
	return false
}

// checkWrites fails if the server has run more writes than the copier has sent. It returns how many of each the
// server may have run.
func (g *writeGuard) checkWrites(p *server, calls, sent commandCounts) (allowed commandCounts, err error) {
	allowed = maps.Clone(sent)
	for name, count := range g.baseline {
		allowed[name] += count
	}
	for name, count := range writesIn(calls) {
		if count > allowed[name] {
			return nil, fmt.Errorf("a client has sent %s to %s, and that command can write; "+
				"keep applications off the target until the cutover", strings.ToUpper(name), p.Addr)
		}
	}
	return allowed, nil
}

func readCalls(ctx context.Context, p *server) (commandCounts, error) {
	info, err := p.Info(ctx, "commandstats")
	return remote.Calls(info), err
}

// writesIn returns the calls of the commands that write keys. It counts a subcommand under the name of its container.
func writesIn(calls commandCounts) commandCounts {
	writes := commandCounts{}
	for name, count := range calls {
		container, subcommand, _ := strings.Cut(name, "|")
		spec := command.Select(builtin.CommandsByName()[container], [][]byte{[]byte(container), []byte(subcommand)})
		if spec != nil && spec.Is(command.Write) && !changesDefinitions(container, spec) {
			writes[container] += count
		}
	}
	return writes
}

// changesDefinitions reports whether a write command is about what copyDefinitions compares and mends.
func changesDefinitions(name string, spec *command.Spec) bool {
	return name == "function" || strings.HasPrefix(name, "ft.") && len(spec.Keys) == 0
}
