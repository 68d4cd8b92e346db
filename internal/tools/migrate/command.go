package migrate

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"time"

	"github.com/spf13/cobra"

	"sigrun/internal/net/client"
	"sigrun/internal/tools/shared/cmdline"
	"sigrun/internal/tools/shared/definitions"
	"sigrun/internal/tools/shared/settings"
	"sigrun/internal/tools/shared/verify"
)

// The exit statuses. The first two are those of diff.
const (
	exitDifferent = 1
	exitTrouble   = 2
	exitUndecided = 3
)

const statusesHelp = "0 success, 1 the data differs, 2 failure or wrong usage, 3 not confirmed or not fully compared"

// sidesHelp ends the description of each command.
const sidesHelp = `

SOURCE and TARGET are redis://[user:password@]host[:port][/db], or rediss://... for TLS.
Each is a single server, a Sentinel, any node of a cluster, or any member of a quorum group.
If only TARGET names a database, all of SOURCE belongs in that one, and the rest of TARGET is left alone.
If SOURCE names a database, only that one is included, and a TARGET without one means database 0.`

var moveHelp = cmdline.Help{
	Use:   "migrate SOURCE TARGET [OPTION]...",
	Short: "move data between running servers",
	Long: `Moves the data while applications run: it checks both sides, copies, compares, and asks before it cuts over.
If the target would protect the data less than the source, or lack room, that is a PROBLEM, and ends the run.
To roll back, run the same command with the sides swapped. With --check and one FILE, it checks a config file.`,
	Examples: `sigrun migrate --check redis://old:6379 redis://new:6379
sigrun migrate redis://old:6379 redis://new:6379 --copy-users --copy-settings
sigrun migrate redis://old:6379 redis://shared:6379/3 --copy-settings
sigrun migrate redis://sentinel:26379 redis://member:6379 --source-sentinel mymaster`,
	Statuses: statusesHelp,
}

// scriptWatch is how long the cutover may watch the source's clients, to find the scripts that they use.
const scriptWatch = 5 * time.Second

// commandLine is the options of migrate, or of one of its subcommands.
type commandLine struct {
	Options
	env            *cmdline.Env
	source, target cmdline.Server
	yes, noCutOver bool
}

// Command returns "migrate" with its subcommands. checkConfig is what "migrate --check FILE" calls.
func Command(env *cmdline.Env, checkConfig func(args []string) error) *cobra.Command {
	c := &commandLine{env: env}
	cmd := c.command(moveHelp, c.defineMove, c.move)
	twoURLs := cmd.Args
	cmd.Args = func(cmd *cobra.Command, args []string) error {
		if c.CheckOnly && len(args) == 1 && !cmdline.MayBeSecret(args[0]) {
			cmd.RunE = func(*cobra.Command, []string) error { return checkConfig(args) }
			return nil
		}
		return twoURLs(cmd, args)
	}
	cmd.AddCommand(verifyCommand(env), shadowCommand(env))
	return cmd
}

// command returns a command that takes two URLs, and calls run. define adds its own options.
func (c *commandLine) command(
	help cmdline.Help, define func(*cobra.Command), run func(context.Context) error,
) *cobra.Command {
	help.Long += sidesHelp
	help.Args = cmdline.Operands(2, 2, "two URLs, the source and the target")
	cmd := c.env.Command(help, func(urls []string) error {
		err := c.resolve(urls)
		if err == nil {
			err = run(c.env.Context())
		}
		return c.withStatus(err)
	})
	set := cmd.Flags()
	set.StringArrayVar(&c.Selection.Match, "match", nil, "only the keys that match this `PATTERN`; may be repeated")
	set.StringArrayVar(&c.Selection.Exclude, "exclude", nil,
		"leave out the keys that match this `PATTERN`; may be repeated")
	set.DurationVar(&c.Timeout, "timeout", 30*time.Second,
		"a server may be silent or make no progress for this `DURATION`; a failover may take 4 times as long")
	define(cmd)
	defineSide(cmd, "source", &c.source, &c.Source)
	defineSide(cmd, "target", &c.target, &c.Target)
	return cmd
}

func defineSide(cmd *cobra.Command, role string, server *cmdline.Server, side *Side) {
	server.Passwords = client.PasswordSource{Role: role, RoleOnly: true}
	set := cmdline.Section(cmd, "The "+role)
	server.DefineLogin(cmd, role+"-")
	server.DefineSentinel(cmd)
	set.StringVar(&side.PeerAddr, role+"-address", "", "where the other side reaches it, if at another `HOST:PORT`")
}

// resolve completes the options with the URLs of the source and the target.
func (c *commandLine) resolve(urls []string) error {
	if c.Timeout <= 0 {
		return cmdline.Usage("--timeout must be positive")
	}
	err := cmp.Or(c.resolveSide(&c.Source, &c.source, urls[0]), c.resolveSide(&c.Target, &c.target, urls[1]))
	c.Selection.OneDB = c.source.NamesDatabase || c.target.NamesDatabase
	c.Selection.SourceDB, c.Selection.TargetDB = c.source.DB, c.target.DB
	c.WholeSource = c.target.NamesDatabase && !c.source.NamesDatabase && len(c.Selection.Match) == 0
	c.Out = c.env.Out
	return err
}

func (c *commandLine) resolveSide(side *Side, server *cmdline.Server, url string) (err error) {
	if side.PeerAddr != "" && !cmdline.IsHostPort(side.PeerAddr) {
		return cmdline.Usage("--%s-address must be host:port", server.Passwords.Role)
	}
	server.AddURL(url)
	side.Seed, err = server.Seed(c.env, c.Timeout)
	side.DB = 0 // the selection has the database
	return err
}

// withStatus gives the outcome of a command its exit status.
func (c *commandLine) withStatus(err error) error {
	switch {
	case err == nil:
		return nil
	case errors.Is(err, ErrDifferent):
		return cmdline.Exit(exitDifferent, err)
	case errors.Is(err, ErrDeclined):
		c.Out.At(string(Done)).Say("Stopped, because %v.", err)
		return cmdline.Exit(exitUndecided, nil)
	case errors.Is(err, ErrBusy), errors.Is(err, ErrIncomplete):
		return cmdline.Exit(exitUndecided, err)
	}
	return cmdline.Exit(exitTrouble, err)
}

// gapNames are the fixed names for --accept, which shells offer.
var gapNames = []string{
	"commands", "evictions", "failed-commands", "fewer-keys", "open-buckets", "skipped-modules", "stream-producers",
	"clocks", "definitions", "modules", "sentinels", "way-back", memoryGap, roomGap, unsavedGap,
	sentinelNameGap, sentinelPasswordGap, verify.FunctionsGap, definitions.Details,
	string(settings.Access), string(settings.Persistence), string(settings.Replication), string(settings.Eviction),
	string(settings.Unknown), restartGap, lateGap, lossGap, "unrecorded", "writable",
	"writers", "busy-keys", changedGap, settingsGap, otherDatabasesGap, targetWritersGap,
}

// defineComparing adds the options that a move shares with verify.
func (c *commandLine) defineComparing(cmd *cobra.Command) {
	set := cmd.Flags()
	set.IntVar(&c.Sample, "sample", 0, "compare about `N` random keys instead of all")
	set.StringArrayVar(&c.Accept, "accept", nil, "go on despite the PROBLEM that gives this `NAME`; may be repeated")
	set.DurationVar(&c.MaxPause, "max-pause", 3*time.Second, "pause writes for at most this `DURATION` at a time")
	cmdline.Complete(cmd, "accept", func([]string) []string { return gapNames })
	cmd.PreRunE = func(*cobra.Command, []string) error {
		if c.Sample < 0 || c.Drain < 0 || c.MaxPause < time.Millisecond {
			return cmdline.Usage("--sample, --drain and --max-pause must be positive")
		}
		c.StateDir = defaultStateDir(c.env.Getenv)
		return nil
	}
}

func (c *commandLine) defineMove(cmd *cobra.Command) {
	c.defineComparing(cmd)
	set := cmdline.Section(cmd, "Moving")
	set.BoolVar(&c.CheckOnly, "check", false, "only report what a move would do and lose; change nothing")
	set.BoolVar(&c.CopyUsers, "copy-users", false, "give the target the source's users and passwords")
	set.BoolVar(&c.CopySettings, "copy-settings", false,
		"give the target the source's persistence and eviction, and the settings that applications notice; "+
			"give a single database only the memory limit and policy")
	set.BoolVar(&c.noCutOver, "no-cut-over", false, "copy and compare, but keep the source as the primary")
	set.BoolVar(&c.yes, "yes", false, "cut over without asking")
	set.BoolVar(&c.Replace, "replace", false, "overwrite a target that has data")
	set.BoolVar(&c.Scan, "scan", false, "copy with SCAN and DUMP even if replication is possible")
	set.BoolVar(&c.NoWayBack, "no-way-back", false,
		"prepare no rollback, so that the target may grow beyond the source's maxmemory")
	set.DurationVar(&c.Drain, "drain", time.Minute,
		"after the cutover, close the connections of the source's clients for at most this `DURATION`")
	set.BoolVar(&c.WritersStopped, "writers-stopped", false, "promise to stop all writers yourself before the cutover")
}

func (c *commandLine) move(ctx context.Context) error {
	c.ScriptWatch = scriptWatch
	if !c.noCutOver {
		c.Confirm = c.confirm
	}
	return Run(ctx, c.Options)
}

func (c *commandLine) confirm() <-chan bool {
	if c.yes {
		answer := make(chan bool, 1)
		answer <- true
		return answer
	}
	if c.WritersStopped {
		c.Out.At(string(CuttingOver)).Note("Stop all writers before you answer. Any later write to the source is lost.")
	}
	where := "write to "
	if c.Target.Sentinel != "" {
		where = "ask the Sentinel "
	} else if c.Selection.OneDB {
		where += fmt.Sprintf("database %d of ", c.Selection.TargetDB)
	}
	return c.env.Confirm("Cut over now? Applications must then " + where + c.Target.Addr + ".")
}

// defaultStateDir follows the XDG Base Directory Specification. It returns "" for a user without a home directory.
func defaultStateDir(getenv func(string) string) string {
	base := getenv("XDG_STATE_HOME")
	if base == "" {
		home, err := os.UserHomeDir()
		if err != nil {
			return ""
		}
		base = filepath.Join(home, ".local", "state")
	}
	return filepath.Join(base, "sigrun", "migrate")
}

func verifyCommand(env *cmdline.Env) *cobra.Command {
	c := &commandLine{env: env}
	define := func(cmd *cobra.Command) {
		c.defineComparing(cmd)
		cmd.Flags().BoolVar(&c.Pause, "pause", false, "pause writes briefly to compare keys that keep changing")
	}
	return c.command(cmdline.Help{
		Use: "verify SOURCE TARGET [OPTION]...", Short: "only compare the data",
		Long:     "Compares the keys, function libraries and search definitions of two running servers.",
		Examples: "sigrun migrate verify redis://old:6379 redis://new:6379",
		Statuses: statusesHelp,
	}, define, func(ctx context.Context) error { return Verify(ctx, c.Options) })
}
