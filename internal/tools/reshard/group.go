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
	"sigrun/internal/tools/shared/remote"
)

// connection has the time that a member may take before the next one is asked.
var connection = remote.Config{Timeout: 10 * time.Second, Name: remote.ToolPrefix + "shards", Verbatim: true}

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

// errLogin marks a refused login, which waiting will not change.
var errLogin = errors.New("refused login")

// do sends a command to one member after the other until one replies, and moves that member to the front. Each member's
// port leads to the leader. The command must be safe to repeat.
func (g Group) do(ctx context.Context, login client.Endpoint, command ...string) (client.Reply, error) {
	var failure error
	for i, member := range g {
		conn := connection.To(login.At(member.Client()))
		reply, err := conn.Do(ctx, command...)
		conn.Close()
		if err == nil || remote.Refused(err) {
			g[0], g[i] = g[i], g[0]
			return reply, err
		}
		if client.IsAuthError(err) || strings.Contains(err.Error(), "DENIED ") {
			return reply, remote.Markf(errLogin, "%w", err)
		}
		failure = err
	}
	return client.Reply{}, failure
}

// list returns the cluster as the group knows it. That is empty if the group is in none.
func (g Group) list(ctx context.Context, login client.Endpoint) (*client.ShardList, error) {
	reply, err := g.do(ctx, login, "QUORUM", "SHARD", "LIST")
	if err != nil && !remote.Refused(err, noCluster...) {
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
	"NOAUTH", "NOPERM", "unknown command",
	"the same quorum-secret", "the same cluster-databases", "cluster-cross-slot no", "Raise maxmemory",
	"empty directories", "Remove it there first", "QUORUM RECOVER", "a cluster has at most",
}
