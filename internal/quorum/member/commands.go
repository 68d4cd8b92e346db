package member

import (
	"maps"
	"slices"
	"strings"

	"sigrun/internal/acl"
	"sigrun/internal/command"
	"sigrun/internal/exec"
	"sigrun/internal/quorum"
)

// wrapper replaces a command's handler while the server is in a quorum group. plain is the original handler.
type wrapper func(d *driver, c *command.Ctx, plain command.Handler) error

// wrappers lists the commands that behave differently in a quorum group. Wrap adds ACL LOAD.
var wrappers = map[string]wrapper{
	"acl|delrole":    (*driver).deleteRoles,
	"acl|deluser":    (*driver).deleteUsers,
	"acl|save":       (*driver).writeFiles,
	"acl|setrole":    (*driver).setRole,
	"acl|setuser":    (*driver).setUser,
	"bgrewriteaof":   (*driver).rewrite,
	"bgsave":         (*driver).onThisMachine,
	"config|rewrite": (*driver).writeFiles,
	"config|set":     (*driver).setConfig,
	"debug":          (*driver).debug,
	"save":           (*driver).onThisMachine,
	"shutdown":       (*driver).onThisMachine,
}

const errReplicaOf = command.ReplyError("ERR REPLICAOF is not allowed in a quorum group, which elects its own leader")

// Wrap replaces the handlers of the commands that behave differently in a quorum group. member is called only once
// clients are served. readUsers parses the server's ACL file; its error is sent to the client.
func Wrap(handlers map[string]command.Handler, member func() *Member, readUsers func() (*acl.Replacement, error)) {
	all := maps.Clone(wrappers)
	all["acl|load"] = func(d *driver, c *command.Ctx, _ command.Handler) error { return d.loadUsers(c, readUsers) }
	for name, wrap := range all {
		plain := handlers[name]
		handlers[name] = func(c *command.Ctx) error {
			if d := member().governing(); d != nil && exec.SessionOf(c).Conn != nil {
				return wrap(d, c, plain)
			}
			return plain(c)
		}
	}
	for _, name := range []string{"auth", "hello"} {
		plain := handlers[name]
		handlers[name] = func(c *command.Ctx) error {
			if d := member().governing(); d != nil {
				return d.clients.logIn(c, plain)
			}
			return plain(c)
		}
	}
	for _, name := range []string{"replicaof", "slaveof"} {
		plain := handlers[name]
		handlers[name] = func(c *command.Ctx) error {
			if c.Config.InGroup() {
				return errReplicaOf
			}
			return plain(c)
		}
	}
}

// onThisMachine runs a command that affects only one machine, but refuses it on a relayed connection. The client
// probably means the member that it connected to, not the leader.
func (d *driver) onThisMachine(c *command.Ctx, plain command.Handler) error {
	if !isPiped(exec.SessionOf(c).Conn) {
		return plain(c)
	}
	name := strings.ToUpper(strings.ReplaceAll(c.Spec.Name, "|", " "))
	return command.ReplyError("ERR This " + name + " concerns one machine, but this connection is relayed " +
		"to the leader " +
		d.conditions().Leader.Addr.Client() + ". Connect to the leader directly, or to a member's quorum-local-port " +
		"or Unix socket.")
}

// writeFiles runs a command that saves the settings or users in effect.
func (d *driver) writeFiles(c *command.Ctx, plain command.Handler) error {
	defer d.sharing.reviewFiles()
	return d.onThisMachine(c, plain)
}

// unreplicated lists the subcommands of DEBUG that change the data or the replication history without propagating the
// change.
var unreplicated = []string{"change-repl-id", "loadaof", "populate", "reload", "replicate"}

func (d *driver) debug(c *command.Ctx, plain command.Handler) error {
	if name := strings.ToLower(string(c.Arg(1))); slices.Contains(unreplicated, name) {
		return command.ReplyError("ERR DEBUG " + strings.ToUpper(name) + " is not allowed in a quorum group")
	}
	return d.onThisMachine(c, plain)
}

// rewrite handles BGREWRITEAOF by requesting a snapshot, which compacts the group's log.
func (d *driver) rewrite(c *command.Ctx, _ command.Handler) error {
	d.step((*quorum.Node).Snapshot)
	c.W.SimpleString("Background append only file rewriting scheduled")
	return nil
}
