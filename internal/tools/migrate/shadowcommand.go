package migrate

import (
	"context"
	"time"

	"github.com/spf13/cobra"

	"sigrun/internal/tools/migrate/shadow"
	"sigrun/internal/tools/shared/cmdline"
)

var shadowHelp = cmdline.Help{
	Use:   "shadow SOURCE TARGET [OPTION]...",
	Short: "compare the replies to real traffic",
	Long: `While TARGET follows SOURCE, samples the traffic of SOURCE with MONITOR, repeats its reads on both,
and compares the replies. Other commands are only checked for what TARGET would refuse. Nothing is written.
The report quotes keys and values. With --json, it is the last line.`,
	Examples: "sigrun migrate shadow redis://old:6379 redis://new:6379 --duration 5m",
	Statuses: "0 all equal, 1 a reply differs or a command would be refused, 2 failure, 3 nothing was compared",
}

var shadowStatuses = map[shadow.Verdict]int{
	shadow.Equal: 0, shadow.Different: exitDifferent, shadow.Undecided: exitUndecided,
}

func shadowCommand(env *cmdline.Env) *cobra.Command {
	c := &commandLine{env: env}
	var o shadow.Options
	define := func(cmd *cobra.Command) {
		set := cmd.Flags()
		set.DurationVar(&o.Duration, "duration", time.Minute, "sample for this `DURATION`")
		set.Int64Var(&o.MaxReads, "reads", 100_000, "stop after `N` reads; 0 for no limit")
		set.DurationVar(&o.MaxLag, "max-lag", shadow.DefaultMaxLag,
			"a write may take this `DURATION` to reach TARGET, unless that is a replica")
	}
	return c.command(shadowHelp, define, func(ctx context.Context) error {
		if o.Duration <= 0 || o.MaxReads < 0 || o.MaxLag <= 0 {
			return cmdline.Usage("--duration, --reads and --max-lag must be positive")
		}
		o.Progress = func(p shadow.Progress) { c.Out.Progress(p, p.String(), p.Seconds, int64(o.Duration.Seconds())) }
		c.Out.Say("%s", shadow.Cost)
		result, err := Shadow(ctx, c.Options, o)
		if result != nil {
			c.Out.Result("report", result, "%v", result)
		}
		if err != nil {
			return err
		}
		return cmdline.Exit(shadowStatuses[result.Verdict], nil)
	})
}
