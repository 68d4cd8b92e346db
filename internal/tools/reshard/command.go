package reshard

import (
	"context"
	"fmt"
	"math"
	"time"

	"github.com/spf13/cobra"

	"sigrun/internal/net/client"
	"sigrun/internal/tools/shared/cmdline"
)

var help = cmdline.Help{
	Use:   "shards ADDRESS... [OPTION]...",
	Short: "add and remove the shards of a cluster of groups",
	Long: `Makes a cluster of groups match the list, and waits until the slots have moved.
Shards that are not in the list are drained and removed. The cluster goes on if you stop waiting.

Each ADDRESS is a member of one group, as HOST:PORT[@QUORUM-PORT], or several members joined by commas.
The first group is the coordinator.`,
	Examples: "sigrun quorum shards a1:6379 b1:6379 c1:6379",
	Statuses: "0 the cluster matches, 1 it has refused a change or the time is up, 2 wrong usage",
	Args:     cmdline.Operands(1, math.MaxInt, "the address of each group, with the coordinator first"),
}

// Command returns "quorum shards".
func Command(env *cmdline.Env) *cobra.Command {
	var job Job
	var timeout time.Duration
	login := cmdline.Server{Passwords: client.PasswordSource{Role: "target"}}
	cmd := env.Command(help, func(addresses []string) (err error) {
		switch job.Groups, err = ParseGroups(addresses); {
		case err != nil:
			return cmdline.Usage("%w", err)
		case job.AddOnly && job.RemoveOnly:
			return cmdline.Usage("--add-only and --remove-only exclude each other")
		case job.Surplus != "" && !job.RemoveOnly:
			return cmdline.Usage("--surplus needs --remove-only")
		case timeout < 0:
			return cmdline.Usage("--timeout cannot be negative")
		}
		if job.Login, err = login.Endpoint(env); err != nil {
			return err
		}
		ctx := env.Context()
		if timeout > 0 {
			var cancel context.CancelFunc
			ctx, cancel = context.WithTimeoutCause(ctx, timeout, fmt.Errorf("not done after %v", timeout))
			defer cancel()
		}
		job.Out = env.Out
		return job.Run(ctx)
	})
	set := cmd.Flags()
	set.BoolVar(&job.AddOnly, "add-only", false, "remove no shard")
	set.BoolVar(&job.RemoveOnly, "remove-only", false,
		"add no group; succeed at once if there is no cluster or nothing to remove")
	set.StringVar(&job.Surplus, "surplus", "", "with --remove-only: also succeed if this `HOST` of a surplus member "+
		"is not in DNS, unless the coordinator says that a surplus shard is up")
	set.DurationVar(&timeout, "timeout", 0, "stop waiting after this `DURATION` (default: never)")
	cmdline.Section(cmd, "Connecting")
	login.DefineLogin(cmd, "")
	return cmd
}
