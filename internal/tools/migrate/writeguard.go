package migrate

import (
	"fmt"
	"strings"

	"sigrun/internal/command"
	"sigrun/internal/module/builtin"
	"sigrun/internal/net/client"
	"sigrun/internal/tools/shared/remote"
)

// commandCounts has numbers of calls by the command's name in lower case.
type commandCounts = map[string]int64

// writeGuard notices when a client writes to a primary. It compares the server's commandstats with what the copier has
// sent. Its methods take all sections of the server's INFO.
type writeGuard struct {
	incarnation string
	baseline    commandCounts // the most writes that the server can have counted at the copier's last start
	lastCalls   commandCounts // of all commands, at the last check
}

func newWriteGuard(info client.Info) *writeGuard {
	calls := remote.Calls(info)
	return &writeGuard{incarnationOf(info), writesIn(calls), calls}
}

// incarnationOf returns a text that changes when a server has counted writes that came from no client, because it has
// been a replica or has moved slots. It also changes with a restart.
func incarnationOf(info client.Info) string {
	calls := remote.Calls(info)
	text := fmt.Sprint(calls["cluster|setslot"], calls["cluster|syncslots"], calls["cluster|migration"])
	for _, field := range []string{
		"run_id", "master_replid", "quorum_term",
		"shard_open_move", "shard_moves_received", "shard_moves_released", "shard_moves_cancelled",
	} {
		text += " " + info[field]
	}
	return text
}

// hidesStatistics reports whether a server leaves out what would show its evictions, or the writes of its clients.
func hidesStatistics(s *serverFacts) bool {
	return s.info["evicted_keys"] == "" || len(remote.Calls(s.info)) == 0
}

// canTell reports whether the counts still mean something. After CONFIG RESETSTAT some always have fallen, because the
// tool sends several commands only when a copy begins.
func (g *writeGuard) canTell(info client.Info) bool {
	calls := remote.Calls(info)
	for name, before := range g.lastCalls {
		if calls[name] < before {
			return false
		}
	}
	g.lastCalls = calls
	return g.incarnation == incarnationOf(info)
}

// foreignWrite returns a write command that the server has run more often than the copier has sent it, or "". sent must
// be read after info, so that it includes all that the server has counted.
func (g *writeGuard) foreignWrite(info client.Info, sent commandCounts) string {
	for name, count := range writesIn(remote.Calls(info)) {
		if count > g.baseline[name]+sent[name] {
			return strings.ToUpper(name)
		}
	}
	return ""
}

// writesIn returns the calls of the commands that write keys. It counts a subcommand under the name of its container.
func writesIn(calls commandCounts) commandCounts {
	writes := commandCounts{}
	for name, count := range calls {
		container, spec := specOf(name)
		if spec != nil && spec.Is(command.Write) && !changesDefinitions(container, spec) {
			writes[container] += count
		}
	}
	return writes
}

// specOf looks up a name such as "xgroup|create". spec is nil if Sigrun lacks the command.
func specOf(name string) (container string, spec *command.Spec) {
	container, subcommand, _ := strings.Cut(name, "|")
	argv := [][]byte{[]byte(container), []byte(subcommand)}
	return container, command.Select(builtin.CommandsByName()[container], argv)
}

// changesDefinitions reports whether a write command is about what copyDefinitions compares and mends.
func changesDefinitions(name string, spec *command.Spec) bool {
	return name == "function" || strings.HasPrefix(name, "ft.") && len(spec.Keys) == 0
}
