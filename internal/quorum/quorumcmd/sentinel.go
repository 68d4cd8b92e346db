package quorumcmd

import (
	"fmt"
	"slices"
	"strconv"

	"sigrun/internal/command"
	"sigrun/internal/config"
	"sigrun/internal/exec"
	"sigrun/internal/net/resp"
	"sigrun/internal/notify/pubsub"
	"sigrun/internal/quorum"
	"sigrun/internal/quorum/member"
	"sigrun/internal/quorum/sharding"
)

// SentinelHandlers returns the subcommands of SENTINEL that a member answers. WithSentinelRows supplies their specs.
func SentinelHandlers(s Server) map[string]command.Handler {
	h := handlers{s}
	return map[string]command.Handler{
		"sentinel|ckquorum":                 h.named(checkQuorum),
		"sentinel|failover":                 h.failover,
		"sentinel|get-master-addr-by-name":  h.primaryAddr,
		"sentinel|get-primary-addr-by-name": h.primaryAddr,
		"sentinel|help":                     sentinelHelp,
		"sentinel|master":                   h.named(primary),
		"sentinel|masters":                  h.watching(primaries),
		"sentinel|myid":                     h.watching(myID),
		"sentinel|primaries":                h.watching(primaries),
		"sentinel|primary":                  h.named(primary),
		"sentinel|replicas":                 h.named(replicas),
		"sentinel|sentinels":                h.named(sentinels),
		"sentinel|slaves":                   h.named(replicas),
	}
}

// WithSentinelRows returns a copy of the command specs in rows, in which SENTINEL has only the subcommands that a
// member answers.
//
// Clients query a member as the same ACL user that they use for the data. So the queries are in the category
// @connection, and only FAILOVER remains in @admin.
func WithSentinelRows(rows []*command.Spec) []*command.Spec {
	rows = slices.Clone(rows)
	i := slices.IndexFunc(rows, func(row *command.Spec) bool { return row.Name == "sentinel" })
	top, answered := *rows[i], SentinelHandlers(nil)
	top.Flags, top.Categories, top.Sub = 0, 0, nil
	for _, row := range rows[i].Sub {
		if answered[row.Name] == nil {
			continue
		}
		sub := *row
		sub.Flags = command.NoScript | command.Loading | command.Stale | command.NoData
		sub.Categories = command.CatConnection
		if sub.Name == "sentinel|failover" {
			sub.Flags, sub.Categories = command.Admin|command.NoScript|command.NoMulti|command.Stale, 0
		}
		top.Sub = append(top.Sub, &sub)
	}
	rows[i] = &top
	command.Complete(top.Group, rows[i:i+1])
	return rows
}

// AnnounceLeader returns a member.Options.LeaderChanged that publishes +switch-master. The message reaches only this
// member's subscribers, and never the feed. Calls must not overlap.
func AnnounceLeader(hub *pubsub.Hub, cfg *config.Store) func(before, now quorum.Addr) {
	publisher := hub.NewPublisher(-1)
	return func(before, now quorum.Addr) {
		name := cfg.String(config.QuorumName)
		message := fmt.Appendf(nil, "%s %s %d %s %d", name, before.Host, before.Port, now.Host, now.Port)
		publisher.Publish(pubsub.Channel, []byte("+switch-master"), message)
	}
}

const errNoSuchName = command.ReplyError("ERR No such master with that name")

// namesGroup reports whether the subcommand's first argument is the quorum-name.
func namesGroup(c *command.Ctx) bool {
	return string(c.Arg(2)) == c.Config.String(config.QuorumName)
}

// question writes the reply to a SENTINEL subcommand that describes the group.
type question func(w *resp.Writer, g watched) error

func (h handlers) watching(answer question) command.Handler {
	return func(c *command.Ctx) error {
		r, cfg := h.membership(), c.Config
		if r.primary.Addr.IsZero() { // this server has not found itself in quorum-members yet
			return member.ErrNoLeader
		}
		return answer(c.W, watched{
			membership: r, name: cfg.String(config.QuorumName), timeout: cfg.Int(config.QuorumTimeout),
			public: member.Public(exec.SessionOf(c)),
		})
	}
}

// named returns a handler that calls answer if the subcommand's first argument is the group's name.
func (h handlers) named(answer question) command.Handler {
	watching := h.watching(answer)
	return func(c *command.Ctx) error {
		if !namesGroup(c) {
			return errNoSuchName
		}
		return watching(c)
	}
}

// SENTINEL GET-PRIMARY-ADDR-BY-NAME name

func (h handlers) primaryAddr(c *command.Ctx) error {
	if !namesGroup(c) {
		c.W.NullArray()
		return nil
	}
	return h.watching(hostAndPort)(c)
}

func hostAndPort(w *resp.Writer, g watched) error {
	w.Array(2)
	w.BulkString(g.primary.Addr.Host)
	w.BulkString(strconv.Itoa(g.primary.Addr.Port))
	return nil
}

// SENTINEL MYID

func myID(w *resp.Writer, g watched) error {
	w.BulkString(sharding.NodeID(g.Self.Addr))
	return nil
}

// SENTINEL PRIMARIES

func primaries(w *resp.Writer, g watched) error {
	w.Array(1)
	return primary(w, g)
}

// SENTINEL PRIMARY | REPLICAS | SENTINELS name

func primary(w *resp.Writer, g watched) error {
	g.primaryFields().write(w)
	return nil
}

func replicas(w *resp.Writer, g watched) error {
	w.Array(len(g.replicas))
	for _, m := range g.replicas {
		g.replicaFields(m).write(w)
	}
	return nil
}

func sentinels(w *resp.Writer, g watched) error {
	others := g.others()
	w.Array(len(others))
	for _, m := range others {
		g.sentinelFields(m).write(w)
	}
	return nil
}

// SENTINEL CKQUORUM name

func checkQuorum(w *resp.Writer, g watched) error {
	usable := strconv.Itoa(g.VotersUp) + " usable Sentinels. "
	if g.VotersUp < g.majority() {
		return command.ReplyError("NOQUORUM " + usable +
			"Not enough available Sentinels to reach the majority and authorize a failover")
	}
	w.SimpleString("OK " + usable + "Quorum and failover authorization can be reached")
	return nil
}

// SENTINEL FAILOVER name [COORDINATED | FORCE]

// failover always transfers leadership gracefully, even with FORCE. A group has no failover that loses writes.
func (h handlers) failover(c *command.Ctx) error {
	a := c.Args(3)
	switch {
	case !namesGroup(c):
		return errNoSuchName
	case len(c.Argv) > 4:
		return command.ReplyError("ERR wrong number of arguments for 'sentinel|failover' command")
	case a.More() && !a.Flag("coordinated") && !a.Flag("force"):
		return command.ReplyError("ERR Unknown failover option specified")
	}
	return h.Group().Failover(c, nil)
}

// SENTINEL HELP

func sentinelHelp(c *command.Ctx) error {
	c.Help(
		"CKQUORUM <name>",
		"    Check whether a majority of the group is up.",
		"FAILOVER <name>",
		"    Let the leader hand over to another member.",
		"GET-PRIMARY-ADDR-BY-NAME <name>",
		"    Show the host and port of the leader.",
		"MYID",
		"    Show the ID of this member.",
		"PRIMARIES | PRIMARY <name>",
		"    Show the leader.",
		"REPLICAS <name>",
		"    Show the followers.",
		"SENTINELS <name>",
		"    Show the other members.",
	)
	return nil
}
