package terminal

import (
	"fmt"
	"slices"
	"strings"

	"sigrun/internal/base/glob"
	"sigrun/internal/tools/shared/pretty"
	"sigrun/internal/tools/shared/syntax"
)

// manyKeys is the size of a database from which KEYS needs a confirmation.
const manyKeys = 10_000

// disruptive are the commands that need a confirmation on a production server.
var disruptive = []string{
	"shutdown", "debug", "replicaof", "slaveof", "failover", "swapdb", "save", "client pause",
	"script flush", "script debug sync", "function flush", "cluster reset", "cluster failover", "cluster flushslots",
}

// production reports whether the user has marked the present server as production.
func (t *Terminal) production() bool {
	return slices.ContainsFunc(t.prefs.Production, func(pattern string) bool {
		return glob.Match([]byte(pattern), []byte(t.session.Endpoint.Addr))
	})
}

// danger says what harm a command may do, or returns "".
func (t *Terminal) danger(command []string) string {
	if t.prefs.NoConfirm {
		return ""
	}
	server := t.session.Endpoint
	switch {
	case syntax.Is(command, "flushall"):
		return fmt.Sprintf("FLUSHALL deletes all keys of all databases on %s.", server)
	case syntax.Is(command, "flushdb"):
		return fmt.Sprintf("FLUSHDB deletes all keys of database %d on %s.", t.session.State.DB, server)
	case syntax.Is(command, "keys"):
		if n := t.server.ask("DBSIZE").Int(); n >= manyKeys {
			return fmt.Sprintf("KEYS blocks the server while it reads %d keys. SCAN does not.", n)
		}
	case syntax.Is(command, disruptive...) && t.production():
		return fmt.Sprintf("%s is marked as production.", server)
	}
	return ""
}

// confirm reports whether to send a command. It asks the user if the command is dangerous.
func (t *Terminal) confirm(command []string) bool {
	danger := t.danger(command)
	if danger == "" {
		return true
	}
	t.session.Printf("%s\n", printer().Paint(pretty.Red, danger))
	answer, err := t.editor.read("Send "+strings.ToUpper(command[0])+"? [y/N] ", answerInput)
	if err != nil || !syntax.Is([]string{strings.TrimSpace(answer)}, "y", "yes") {
		t.session.Printf("Not sent.\n")
		return false
	}
	return true
}
