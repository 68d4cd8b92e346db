// Package sentinelcmd implements SENTINEL, and what ROLE and PUBLISH mean to a Sentinel. The
// handlers parse and reply; package sentinel decides.
package sentinelcmd

import (
	"sigrun/internal/command"
	"sigrun/internal/net/resp"
	"sigrun/internal/sentinel"
	"sigrun/internal/sentinel/daemon"
)

// firstArg is the position of the first argument after SENTINEL and its subcommand.
const firstArg = 2

// call is a command that runs inside a step of the node.
type call struct {
	ctx    *command.Ctx
	w      *resp.Writer
	args   []string // after the subcommand
	daemon *daemon.Daemon
	node   *sentinel.Node
}

type handler func(c call) error

// Handlers returns the commands of this package. running returns the Daemon, and is not called until the server has
// started.
func Handlers(running func() *daemon.Daemon) map[string]command.Handler {
	all := map[string]command.Handler{"sentinel|help": help}
	for name, h := range map[string]handler{
		"role":                              role,
		"publish":                           publish,
		"sentinel|ckquorum":                 named(checkQuorum),
		"sentinel|config":                   configure,
		"sentinel|debug":                    debug,
		"sentinel|failover":                 named(failover),
		"sentinel|flushconfig":              flushConfig,
		"sentinel|get-master-addr-by-name":  primaryAddr,
		"sentinel|get-primary-addr-by-name": primaryAddr,
		"sentinel|info-cache":               infoCache,
		"sentinel|is-master-down-by-addr":   isPrimaryDown,
		"sentinel|is-primary-down-by-addr":  isPrimaryDown,
		"sentinel|master":                   named(primary),
		"sentinel|masters":                  primaries,
		"sentinel|monitor":                  monitor,
		"sentinel|myid":                     myID,
		"sentinel|pending-scripts":          pendingScripts,
		"sentinel|primaries":                primaries,
		"sentinel|primary":                  named(primary),
		"sentinel|remove":                   named(remove),
		"sentinel|replicas":                 named(replicas),
		"sentinel|reset":                    reset,
		"sentinel|sentinels":                named(peers),
		"sentinel|set":                      set,
		"sentinel|simulate-failure":         simulateFailure,
		"sentinel|slaves":                   named(replicas),
	} {
		all[name] = func(ctx *command.Ctx) error { return h.run(ctx, running()) }
	}
	return all
}

// run calls h inside a step.
func (h handler) run(ctx *command.Ctx, d *daemon.Daemon) (err error) {
	var args []string
	for _, arg := range ctx.Argv[min(firstArg, len(ctx.Argv)):] {
		args = append(args, string(arg))
	}
	d.Step(func(n *sentinel.Node) {
		err = h(call{ctx: ctx, w: ctx.W, args: args, daemon: d, node: n})
	})
	if refusal, ok := err.(sentinel.Error); ok {
		return command.ReplyError(refusal)
	}
	return err
}

// named wraps the handler of a subcommand whose first argument names a group, and looks that group up.
func named(h func(c call, g *sentinel.Group) error) handler {
	return func(c call) error {
		if g := c.node.Group(c.args[0]); g != nil {
			return h(c, g)
		}
		return command.ReplyError("ERR No such master with that name")
	}
}

// answer sends the reply of a command that waits. It must be called once.
type answer func(write func(w *resp.Writer))

// replyLater lets a command reply in a later step. Its handler returns the wait.
func replyLater() (*command.Wait, answer) {
	wait, done := command.WaitForTask()
	return wait, func(write func(w *resp.Writer)) {
		done(func(c *command.Ctx) error {
			write(c.W)
			return nil
		})
	}
}

func (a answer) fail(text string) { a(func(w *resp.Writer) { w.Error(text) }) }

// confirm replies OK if the change was saved.
func (a answer) confirm(saved bool) {
	if saved {
		a((*resp.Writer).OK)
	} else {
		a.fail("ERR Failed to save config file. Check server logs.")
	}
}

// commit ends a command that has changed the configuration. The reply waits for the save.
func (c call) commit() error {
	wait, reply := replyLater()
	c.node.WhenSaved(reply.confirm)
	return wait
}

// SENTINEL HELP

func help(c *command.Ctx) error {
	c.Help(
		"CKQUORUM <name>",
		"    Check whether enough Sentinels are up to fail this primary over.",
		"CONFIG GET <pattern> [<pattern> ...]",
		"    Show settings of this Sentinel.",
		"CONFIG SET <option> <value> [<option> <value> ...]",
		"    Change settings of this Sentinel. If one fails, none changes.",
		"DEBUG [<period> <milliseconds> ...]",
		"    Show or change the protocol's timing parameters.",
		"FAILOVER <name> [COORDINATED|FORCE]",
		"    Replace the primary, with a lossless handover if possible. COORDINATED requires",
		"    the handover. FORCE skips it, and may lose writes.",
		"FLUSHCONFIG",
		"    Rewrite the config file.",
		"GET-PRIMARY-ADDR-BY-NAME <name>",
		"    Show the host and port of a primary.",
		"INFO-CACHE <name> [<name> ...]",
		"    Show the last INFO of these primaries and their replicas.",
		"IS-PRIMARY-DOWN-BY-ADDR <ip> <port> <epoch> <id>",
		"    Ask whether a primary is down, and for a vote unless the id is *.",
		"MONITOR <name> <host> <port> <quorum>",
		"    Start to monitor a primary.",
		"MYID",
		"    Show the ID of this Sentinel.",
		"PENDING-SCRIPTS",
		"    Show the scripts that run or wait.",
		"PRIMARIES",
		"    Show all monitored primaries.",
		"PRIMARY <name>",
		"    Show one primary.",
		"REMOVE <name>",
		"    Stop monitoring a primary.",
		"REPLICAS <name>",
		"    Show the replicas of a primary.",
		"RESET <pattern>",
		"    Forget the replicas, Sentinels and failovers of the matching primaries.",
		"SENTINELS <name>",
		"    Show the other Sentinels of a primary.",
		"SET <name> <option> <value> [<option> <value> ...]",
		"    Change settings of a primary, one after the other.",
		"SIMULATE-FAILURE [CRASH-AFTER-ELECTION] [CRASH-AFTER-PROMOTION] [HELP]",
		"    Exit at that point of the next failover.",
	)
	return nil
}
