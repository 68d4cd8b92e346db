package migrate

import (
	"errors"

	"sigrun/internal/net/client"
)

// errGroupLeads is why a quorum group cannot follow another server.
var errGroupLeads = errors.New("a quorum group cannot be a replica")

// inGroup reports whether a server is a member of a quorum group.
func inGroup(info client.Info) bool { return info["quorum_state"] != "" }

// inShardedGroup reports whether a server's group is a shard of a cluster of groups, or is meant to become one.
func inShardedGroup(info client.Info) bool { return info["shard_id"] != "" }

// groups checks a move into or out of a quorum group. The user has to ask for a copy by SCAN into one, because there
// is another way with a much shorter pause.
func (c *checker) groups() {
	if inGroup(c.dst.info) && !c.options.Scan && c.Method != byFailover {
		c.refuse("The target is a quorum group, which cannot be a replica. Pass --scan to copy key by key. For a " +
			"shorter pause, migrate to one Sigrun server and turn it into a group. docs/operating/migration.md " +
			"has the steps.")
	}
	leavesGroup := inGroup(c.src.info) && !inGroup(c.dst.info)
	if leavesGroup && c.dst.setting("appendonly") == "no" {
		c.warn("The source syncs every write to disk, but the target has appendonly no.")
	}
}

// primary refuses a replica, with advice for one that is not a member of a group.
func (c *checker) primary(name string, info client.Info, advice string) {
	switch {
	case !info.IsReplica():
	case inGroup(info):
		c.refuse("The %s is a member of a quorum group, but does not lead it. "+
			"Use the port of any member, and not its quorum-local-port.", name)
	default:
		c.refuse("The %s is a replica of %s. %s", name, primaryOf(info), advice)
	}
}

// groupIgnores are those of the comparedSettings that mean nothing in a group, which syncs every write to its own log.
var groupIgnores = []string{"appendfsync", "appendonly"}
