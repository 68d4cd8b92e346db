package quorumtool

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"sigrun/internal/base/clock"
	"sigrun/internal/net/client"
	"sigrun/internal/tools/shared/cmdline"
	"sigrun/internal/tools/shared/gateway"
	"sigrun/internal/tools/shared/report"
	"sigrun/internal/tools/shared/settings"
	"sigrun/internal/tools/shared/topology"
)

var statusHelp = cmdline.Help{
	Use: "status [URL] [OPTION]...", Short: "show the members of a running group, and whether it is healthy",
	Long: `Shows the members of a running group or cluster of groups, with their roles, lag, versions and problems.
URL is any member, and 127.0.0.1:6379 by default.`,
	Examples: "sigrun quorum status redis://10.0.0.1:6379",
	Statuses: "0 all members are up and no problem is known, 1 otherwise, 2 wrong usage",
	Args:     cmdline.Operands(0, 1, "only one URL"),
}

// memberRow is a line of the status.
type memberRow struct {
	Address  string `json:"address"`
	Shard    int64  `json:"shard"` // 1 for a group on its own
	Role     string `json:"role"`  // leader, follower or down
	LagBytes int64  `json:"lag_bytes"`
	Version  string `json:"version"`
}

// StatusCommand returns "quorum status".
func StatusCommand(env *cmdline.Env) *cobra.Command {
	var server cmdline.Server
	cmd := env.Command(statusHelp, func(urls []string) error {
		for _, url := range urls {
			server.AddURL(url)
		}
		e, err := server.Endpoint(env)
		if err != nil {
			return err
		}
		return showStatus(env.Context(), env.Out, e)
	})
	cmdline.Section(cmd, "Connecting")
	server.DefineAddress(cmd, "url")
	server.DefineLogin(cmd, "")
	return cmd
}

func showStatus(ctx context.Context, out report.Printer, member client.Endpoint) error {
	g := gateway.New(member, clock.Real)
	defer g.Close()
	found, err := topology.Find(ctx, g, "")
	switch {
	case errors.Is(err, gateway.ErrRevoked):
		return fmt.Errorf("%w\n%s", err, member.PasswordHint)
	case err != nil:
		return err
	case found.Kind != "quorum" && found.Kind != "shards":
		return fmt.Errorf("%s is not a member of a quorum group", member)
	}
	if err := listMembers(out, found.Nodes); err != nil {
		return err
	}

	subject, problems := "group", []string{found.Problem}
	for _, n := range found.Nodes {
		problem := cmp.Or(n.Error, n.Problem)
		if problem == "" && n.Role == topology.Primary {
			problem = askLeader(ctx, g, n)
		}
		if problem != "" {
			problems = append(problems, n.Addr+": "+problem)
		}
	}
	if found.Shards != nil {
		subject = "cluster"
		for _, shard := range found.Shards.Shards {
			out.Say("Shard %d is %s, with %d slots.", shard.ID, shard.State, shard.Slots)
			if !strings.Contains(found.Problem, shard.Problem) {
				problems = append(problems, fmt.Sprintf("shard %d: %s", shard.ID, shard.Problem))
			}
		}
	}
	problems = slices.DeleteFunc(problems, func(text string) bool { return text == "" })
	for _, text := range problems {
		out.Problem("%s", text)
	}
	if len(problems) > 0 || found.State != "ok" {
		return fmt.Errorf("the %s is not healthy (state: %s)", subject, found.State)
	}
	out.Say("The %s is healthy.", subject)
	return nil
}

// askLeader returns a problem that only the leader knows, or "".
func askLeader(ctx context.Context, g *gateway.Gateway, leader *topology.Node) string {
	at := gateway.Target{Node: leader.Addr}
	reply, err := g.Do(ctx, at, "INFO", "quorum", "replication")
	if err != nil {
		return err.Error()
	}
	info := client.ParseInfo(reply.Text)
	if info["min_slaves_good_slaves"] != "" {
		wanted, err := g.Do(ctx, at, "CONFIG", "GET", "min-replicas-to-write")
		switch {
		case err != nil:
			return "cannot tell whether it has enough replicas to take writes: " + err.Error()
		case wanted.At(1).Int() >= settings.FenceStep:
			return "It refuses writes, because 'sigrun migrate' has raised min-replicas-to-write to move its data away."
		case wanted.At(1).Int() > info.Int("min_slaves_good_slaves"):
			return "It refuses writes, because it has fewer replicas than min-replicas-to-write."
		}
	}
	if leader.Shard == 0 { // the topology has the problem of a single group
		return ""
	}
	return info["quorum_problem"]
}

func listMembers(out report.Printer, nodes []*topology.Node) error {
	slices.SortStableFunc(nodes, func(a, b *topology.Node) int { return cmp.Compare(a.Shard, b.Shard) })
	table, flush := out.Table("SHARD\tMEMBER\tROLE\tLAG\tVERSION")
	for _, n := range nodes {
		row, lag := memberRow{n.Addr, max(n.Shard, 1), "follower", n.LagBytes, n.Version}, report.Bytes(n.LagBytes)
		if !n.Reachable {
			row.Role, lag = "down", "-"
		} else if n.Role == topology.Primary {
			row.Role = "leader"
		}
		table.Result("member", row, "%d\t%s\t%s\t%s\t%s", row.Shard, n.Addr, row.Role, lag, cmp.Or(n.Version, "-"))
	}
	return flush()
}
