package reshard

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"sigrun/internal/net/client"
	"sigrun/internal/quorum"
	"sigrun/internal/tools/shared/cmdline"
)

// answerTimeout is how long a member may take before the next one is asked.
const answerTimeout = 10 * time.Second

// Group is one or more members of a quorum group. The first is the one that has answered last.
type Group []quorum.Addr

// ParseGroups parses one word for each group: its members as in quorum-members, joined by commas.
func ParseGroups(words []string) (groups []Group, err error) {
	seen := map[string]bool{}
	for _, word := range words {
		members, err := quorum.ParseMembers(strings.Split(word, ","))
		if err != nil && cmdline.MayBeSecret(word) { // the error quotes the word
			return nil, errors.New("an address is host:port or host:port@quorum-port, not a URL")
		}
		if err != nil {
			return nil, err
		}
		for _, member := range members {
			if seen[member.Client()] {
				return nil, fmt.Errorf("%s is listed twice", member)
			}
			seen[member.Client()] = true
		}
		groups = append(groups, members)
	}
	return groups, nil
}

// is reports whether a shard has one of these members.
func (g Group) is(shard client.Shard) bool {
	return slices.ContainsFunc(shard.Members, func(text string) bool {
		member, _ := quorum.ParseAddr(text) // addresses from the server are valid
		return slices.ContainsFunc(g, func(a quorum.Addr) bool { return a.Client() == member.Client() })
	})
}

// do sends a command to one member after the other until one replies, and moves that member to the front. Each member's
// port leads to the leader. The command must be safe to repeat.
func (g Group) do(ctx context.Context, login client.Endpoint, command ...string) (client.Reply, error) {
	var failure error
	for i, member := range g {
		reply, err := call(ctx, login.At(member.Client()), command)
		if _, isReply := errors.AsType[client.Error](err); err == nil || isReply {
			g[0], g[i] = g[i], g[0]
			return reply, err
		}
		if client.IsClosed(err) {
			err = errors.New("it has closed the connection, as a member does that has no leader")
		}
		failure = fmt.Errorf("%s does not answer: %w", member.Client(), err)
	}
	return client.Reply{}, failure
}

func call(ctx context.Context, server client.Endpoint, command []string) (client.Reply, error) {
	ctx, cancel := context.WithTimeout(ctx, answerTimeout)
	defer cancel()
	conn, err := server.Connect(ctx)
	if err != nil {
		return client.Reply{}, err
	}
	defer conn.Close()
	defer context.AfterFunc(ctx, conn.Close)()
	reply, err := conn.Do(command...)
	if err != nil && ctx.Err() != nil {
		return reply, ctx.Err()
	}
	return reply, err
}

// list returns the cluster as the group knows it. That is empty if the group is in none.
func (g Group) list(ctx context.Context, login client.Endpoint) (*client.ShardList, error) {
	reply, err := g.do(ctx, login, "QUORUM", "SHARD", "LIST")
	if err != nil && !replyHas(err, noCluster) {
		return nil, err
	}
	return client.ParseShardList(reply), nil
}

// These are parts of the replies of a group that lacks the settings of a shard, and of any group that is in no cluster.
var (
	notSharded = []string{"quorum-sharded yes on every member"}
	noCluster  = append([]string{"is not part of a cluster"}, notSharded...)
)

// refusals are parts of the replies that waiting will not change. Any other error may come from a group that is
// starting, electing a leader, or restarting its members with new settings.
var refusals = []string{
	"NOAUTH", "WRONGPASS", "NOPERM", "DENIED", "without any password configured", "unknown command",
	"the same quorum-secret", "the same cluster-databases", "cluster-cross-slot no", "Raise maxmemory",
	"empty directories", "Remove it there first", "QUORUM RECOVER", "a cluster has at most",
}

// replyHas reports whether err is a server's reply that has one of the parts.
func replyHas(err error, parts []string) bool {
	reply, _ := errors.AsType[client.Error](err)
	return slices.ContainsFunc(parts, func(part string) bool { return strings.Contains(string(reply), part) })
}
