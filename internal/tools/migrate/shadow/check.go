package shadow

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

	"sigrun/internal/base/version"
	"sigrun/internal/command"
	"sigrun/internal/net/client"
	"sigrun/internal/tools/migrate/scripts"
	"sigrun/internal/tools/shared/remote"
)

const (
	scriptClient = "lua"  // what MONITOR shows in place of an address
	maxEntries   = 10_000 // in each map of a checker that the traffic can fill
)

// prepareChecks learns the commands of the new side, and starts a scratch server if that is a Sigrun.
func (r *run) prepareChecks(ctx context.Context) error {
	conn := connect(r.New[0])
	defer conn.Close()
	commands, err := conn.Do(ctx, "COMMAND")
	if err != nil {
		return err
	}
	r.newCommands = readArities(commands)

	release := r.New[0].Info["sigrun_version"]
	if release == "" {
		r.tally.note("NEW is not Sigrun, so the options of writes and the code of scripts were not checked.")
		return nil
	}
	if release != version.Sigrun {
		r.tally.note("Options and scripts were checked by Sigrun " + version.Sigrun + ", but NEW is " + release + ".")
	}
	r.scratch, err = startScratch()
	return err
}

// arities has the arity of each command of a server, by lower-case name.
type arities map[string]arity

type arity struct {
	words       int     // including the name; -n means at least n
	subcommands arities // empty before Redis 7.0
}

// readArities reads the reply of COMMAND.
func readArities(list client.Reply) arities {
	const nameIndex, arityIndex, subcommandsIndex = 0, 1, 9
	table := arities{}
	for _, row := range list.Elems {
		name := strings.ToLower(row.At(nameIndex).Text)
		name = name[strings.IndexByte(name, '|')+1:]
		table[name] = arity{int(row.At(arityIndex).Int()), readArities(row.At(subcommandsIndex))}
	}
	return table
}

// refusal returns why the server would refuse a command line for its name or its length, or "".
func (t arities) refusal(argv [][]byte) string {
	row, found := t[strings.ToLower(string(argv[0]))]
	if !found {
		return "unknown command"
	}
	if len(row.subcommands) > 0 && len(argv) > 1 {
		row, found = row.subcommands[strings.ToLower(string(argv[1]))]
		if !found {
			return "unknown subcommand " + quote(string(argv[1]))
		}
	}
	spec := command.Spec{Arity: row.words}
	if !spec.ArityOK(len(argv)) {
		return "wrong number of arguments"
	}
	return ""
}

// checker finds the commands of one old primary that the new side would refuse. It needs them in MONITOR's order.
type checker struct {
	*run
	old, new *remote.Conn

	databases    map[int]string     // the refusal for each new database, or ""
	scripts      map[string]outcome // by SHA-1
	transactions map[string][]int   // up to two slots that each client has used since its MULTI
	scriptKey    *call              // the running script's first call with keys, or nil
}

func newChecker(r *run, old, new *remote.Conn) checker {
	return checker{
		run: r, old: old, new: new,
		databases: map[int]string{}, scripts: map[string]outcome{}, transactions: map[string][]int{},
	}
}

// forgetClients must be called where lines are missing, since one of them may have ended a transaction or a script.
func (k *checker) forgetClients() {
	clear(k.transactions)
	k.scriptKey = nil
}

// check returns the outcome accepted, refused or notCompared.
func (k *checker) check(ctx context.Context, c *call) (outcome, error) {
	isSelected := func(key string) bool { return k.Selection.Has(c.DB, key) }
	isLeftOut := func(key string) bool { return !isSelected(key) }
	if c.Client != scriptClient {
		k.scriptKey = nil
	}
	if len(c.keys) > 0 && !slices.ContainsFunc(c.keys, isSelected) {
		return skip(notSelected), nil
	}

	reason, err := k.refusal(ctx, c)
	switch {
	case reason != "":
		return refuse(reason), err
	case slices.ContainsFunc(c.keys, isLeftOut):
		return skip(notSelected), err
	case err != nil || k.scratch == nil:
		return outcome{kind: accepted}, err
	}
	if sha, body := scripts.Named(c.Argv); sha != "" {
		return k.checkScript(ctx, sha, body)
	}
	return k.scratch.tryWrite(c)
}

// refusal returns why the new side would refuse c before it parses the options, or "".
func (k *checker) refusal(ctx context.Context, c *call) (reason string, err error) {
	if k.NewIsCluster {
		reason = cmp.Or(k.transactionRefusal(c), k.slotRefusal(c))
	}
	reason = cmp.Or(k.newCommands.refusal(c.Argv), reason)
	if reason != "" || len(c.keys) == 0 {
		return reason, nil
	}
	return k.databaseRefusal(ctx, k.Selection.TargetOf(c.DB))
}

// transactionRefusal refuses the EXEC of a transaction whose keys do not share a slot.
func (k *checker) transactionRefusal(c *call) string {
	slots, inTransaction := k.transactions[c.Client]
	switch {
	case c.name == "multi" && len(k.transactions) < maxEntries:
		k.transactions[c.Client] = nil
	case c.name == "exec" || c.name == "discard" || c.name == "reset":
		delete(k.transactions, c.Client)
		if c.name == "exec" && len(slots) > 1 {
			return "the transaction has keys in several slots"
		}
	case inTransaction && len(c.slots) > 0 && len(slots) < 2:
		k.transactions[c.Client] = slices.Compact(append(slots, c.slots[0]))
	}
	return ""
}

// slotRefusal refuses a command whose keys do not share a slot, or are on another node than its script's other keys.
func (k *checker) slotRefusal(c *call) string {
	switch {
	case len(c.slots) == 0:
	case len(c.slots) > 1:
		return "keys in several slots"
	case c.Client != scriptClient && !c.spec.RunsScript():
	case k.scriptKey == nil:
		k.scriptKey = c
	case k.scriptKey.node != c.node:
		return "its script also uses the key " + quote(k.scriptKey.keys[0]) + " of another node"
	}
	return ""
}

func (k *checker) databaseRefusal(ctx context.Context, db int) (string, error) {
	reason, isKnown := k.databases[db]
	if isKnown {
		return reason, nil
	}
	if err := k.new.Select(ctx, db); remote.Refused(err, "out of range", "not allowed in cluster") {
		reason = fmt.Sprintf("no database %d", db)
	} else if err != nil {
		return "", err
	}
	k.databases[db] = reason
	return reason, nil
}

// checkScript compiles a script, once. If the command has no body, it asks the old server for one, once too.
func (k *checker) checkScript(ctx context.Context, sha, body string) (result outcome, err error) {
	result, isKnown := k.scripts[sha]
	bringsMissingBody := result.kind == notCompared && body != ""
	if isKnown && !bringsMissingBody {
		return result, nil
	}
	if body == "" {
		body, err = scripts.Show(ctx, k.old, sha)
	}
	result = skip(noScriptBody)
	if body != "" {
		result, err = k.scratch.compile(body)
	}
	if len(k.scripts) < maxEntries {
		k.scripts[sha] = result
	}
	return result, err
}
