package backup

import (
	"cmp"
	"context"
	"strconv"
	"time"

	"github.com/spf13/cobra"

	"sigrun/internal/tools/shared/cmdline"
	"sigrun/internal/tools/shared/deployment"
)

var takeHelp = cmdline.Help{
	Use:   "backup STORE [OPTION]...",
	Short: "back up a running server, group or cluster",
	Long: `Backs up a running server, group or cluster. The source is localhost:6379 unless you name another.
With the deb and rpm packages, /etc/default/sigrun-backup has the options for the two services below.

The ACL user needs +ping +info +replconf +psync. In a cluster it also needs +cluster|nodes
+cluster|getslotmigrations +client|pause +client|unpause, and in a cluster of groups +quorum|shard.
On Redis, and on Valkey before 8.1, the backup of a cluster ends any CLIENT PAUSE of yours.`,
	Examples: `sigrun backup /var/backups/sigrun --source redis://db:6379 --keep 7
sigrun backup s3://bucket/shop --follow
systemctl enable --now sigrun-backup.timer  # a daily backup to /var/backups/sigrun
systemctl enable --now sigrun-archive       # the same with --follow`,
}

const setupOption = "users-and-settings"

// Command returns "backup" with its subcommands.
func Command(env *cmdline.Env) *cobra.Command {
	take := &takeOptions{storeOptions: storeOptions{env: env}}
	cmd := take.command(takeHelp, take.define, take.run)
	cmd.AddCommand(listCommand(env), logCommand(env), verifyCommand(env))
	return cmd
}

// takeOptions are the command line of a backup.
type takeOptions struct {
	storeOptions
	job                Job
	source             cmdline.Server
	every, segmentTime time.Duration
	follows            bool
}

func (o *takeOptions) define(cmd *cobra.Command) {
	set := cmd.Flags()
	set.DurationVar(&o.every, "every", 0, "keep running, and repeat after each `DURATION`, such as 1h")
	set.IntVar(&o.job.Keep, "keep", 0,
		"keep the newest `N` intact backups of this source, and delete older ones; reads all N to check them")
	set.BoolVar(&o.job.AcceptsLoss, "accept-loss", false,
		"give up what the source has lost before this backup, so that restore, verify and --keep stop guarding it")
	set.DurationVar(&o.job.MaxPause, "max-pause", DefaultMaxPause, "the longest `DURATION` to pause a cluster's writes")
	set.BoolVar(&o.follows, "follow", false,
		"keep running, and archive every write; needs repl-timestamps yes, and --every defaults to 24h")
	set.DurationVar(&o.segmentTime, "segment-time", 10*time.Second,
		"with --follow, store the new writes after each `DURATION`")
	set.StringArrayVar(&o.recipients, "recipient", nil,
		"encrypt for this public `KEY` from age-keygen, or for all keys in this file; may be repeated")
	set.BoolFunc(setupOption, "include them, with the hashes of the passwords; the ACL user needs +acl|list +acl|cat "+
		"+config|get +command (default: only in an encrypted backup of a quorum group)", func(text string) error {
		isWanted, err := strconv.ParseBool(cmp.Or(map[string]string{"yes": "true", "no": "false"}[text], text))
		o.job.WithSetup = &isWanted
		return err
	})
	o.source.Host = "localhost"
	defineServer(cmd, &o.source, "source")
}

func (o *takeOptions) run(ctx context.Context) (err error) {
	job := o.job
	if o.every < 0 || job.Keep < 0 || job.MaxPause < time.Millisecond || o.segmentTime <= 0 {
		return cmdline.Usage("--every, --keep, --max-pause and --segment-time must be positive")
	}
	if len(o.identities) > 0 && len(o.recipients) == 0 {
		return cmdline.Usage("--identity only decrypts; to encrypt, pass the public key as --recipient")
	}
	job.Store, job.Name, job.Out = o.Store, o.Name, o.Out
	job.Reload = func() (deployment.Seed, error) { return o.wholeServer(&o.source) }
	switch job.Source, err = job.Reload(); {
	case err != nil:
		return err
	case o.follows:
		return job.Follow(ctx, cmp.Or(o.every, 24*time.Hour), o.segmentTime)
	case o.every > 0:
		return job.Repeat(ctx, o.every)
	}
	return job.Run(ctx)
}

func listCommand(env *cmdline.Env) *cobra.Command {
	o := &storeOptions{env: env}
	return o.command(cmdline.Help{
		Use: "list STORE [OPTION]...", Short: "list the backups, and the times that can be restored",
		Long:     "Lists the backups, and the times that can be restored. It does not read their data.",
		Examples: "sigrun backup list /var/backups/sigrun",
	}, func(*cobra.Command) {}, func(ctx context.Context) error { return o.List(ctx) })
}

func logCommand(env *cmdline.Env) *cobra.Command {
	o := &storeOptions{env: env}
	var filter Filter
	define := func(cmd *cobra.Command) {
		set := cmd.Flags()
		set.Func("since", "only writes from this `TIME` on, such as 2026-12-30T14:05:00Z, or 1h for an hour ago",
			setTime(&filter.Since))
		set.Func("until", "only writes before this `TIME`", setTime(&filter.Until))
		set.StringVar(&filter.Command, "command", "", "only the command `NAME`, or its forms in the archive")
		set.StringVar(&filter.Key, "key", "", "only commands with a key that matches this glob `PATTERN`")
	}
	return o.command(cmdline.Help{
		Use: "log STORE [OPTION]...", Short: "list the writes that --follow has archived",
		Long:     "Lists the writes that --follow has archived, each with its position for 'sigrun restore --before'.",
		Examples: "sigrun backup log /var/backups/sigrun --since 1h --command FLUSHALL",
	}, define, func(ctx context.Context) error { return o.Log(ctx, filter) })
}

func verifyCommand(env *cmdline.Env) *cobra.Command {
	o := &storeOptions{env: env}
	var all bool
	var until string
	define := func(cmd *cobra.Command) {
		o.defineLoading(cmd, "use the backup with this `ID` instead of the newest")
		cmd.Flags().BoolVar(&all, "all", false, "verify all backups")
		cmd.Flags().StringVar(&until, "until", "", "accept the `latest` point even if the source has lost data")
		cmdline.Complete(cmd, "until", func([]string) []string { return []string{"latest"} })
	}
	return o.command(cmdline.Help{
		Use: "verify STORE [OPTION]...", Short: "try a restore in a temporary server",
		Long:     "Checks the newest backup and any writes archived since, by restoring them into a temporary server.",
		Examples: "sigrun backup verify /var/backups/sigrun",
	}, define, func(ctx context.Context) error {
		point := Point{Latest: until == "latest"}
		switch {
		case until != "" && !point.Latest:
			return cmdline.Usage(`--until: only "latest" can be verified`)
		case all && o.ID == "":
			return o.VerifyAll(ctx, point)
		}
		return o.Verify(ctx, point)
	})
}
