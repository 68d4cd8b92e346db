package main

import (
	"cmp"
	"context"
	"errors"
	"flag"
	"fmt"
	"io"
	"os"
	"os/signal"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"time"

	"sigrun/internal/base/clock"
	"sigrun/internal/net/client"
	"sigrun/internal/sys/vfs"
	"sigrun/internal/tools/backup"
	"sigrun/internal/tools/backup/archive"
	"sigrun/internal/tools/backup/store"
	"sigrun/internal/tools/shared/deployment"
	"sigrun/internal/tools/shared/remote"
	"sigrun/internal/tools/shared/report"
)

const backupUsage = `Usage: %[1]s STORE [OPTION]...          back up a running server, group or cluster
       %[1]s list STORE [OPTION]...     list the backups, and the times that can be restored
       %[1]s log STORE [OPTION]...      list the writes that --follow has archived
       %[1]s verify STORE [OPTION]...   try a restore in a temporary server

To back up:
  --source URL            the same as -u; the long options for connecting also take the prefix --source-
  --sentinel NAME         back up the primary NAME; --source is then a Sentinel
  --every 1h              keep running, and repeat at this interval
  --keep N                keep the newest N intact backups of this source, and delete older ones
  --max-pause 3s          maximum time to pause a cluster's writes
  --follow                keep running, and archive every write; --every then defaults to 24h
                          The servers need repl-timestamps yes.
  --segment-time 10s      with --follow, how often to store the new writes
  --recipient KEY         encrypt for this public key from age-keygen, or for all keys in this file; repeatable

To list writes:
  --since TIME            such as 2026-12-30T14:05:00Z, or 1h for an hour ago
  --until TIME            only writes before this time
  --command NAME          only this command, or the commands that stand for it in the archive
  --key PATTERN           only commands with a key that matches this glob pattern

To verify:
  --id ID                 use this backup instead of the newest
  --all                   verify all backups
  --until latest          accept the latest point even if the source seems to have lost data
` + tierUsage + connectingUsage + `
SIGRUN_SOURCE_PASSWORD, or the file in SIGRUN_SOURCE_PASSWORD_FILE, overrides the other variables.
A Sentinel gets only SIGRUN_SENTINEL_PASSWORD.
` + storeUsage

const connectingUsage = "\nConnecting:\n" + client.AddressUsage + client.LoginUsage

const tierUsage = "  --tier-dir DIR          for a backup larger than memory: keep its data in DIR while working\n"

const storeUsage = `
STORE is a directory or s3://bucket/prefix. S3 uses AWS_ACCESS_KEY_ID, AWS_SECRET_ACCESS_KEY and AWS_REGION.
  --name NAME             identifies the source in a shared store; backups default to the source address
  --identity FILE         the private keys to read encrypted files with; repeatable
  --s3-endpoint URL       the endpoint of an S3 provider other than Amazon
  --timeout 1m            how long to wait for a response from a server or S3

Exit status: 0 success, 1 failure, 2 wrong usage.
`

// usageError is a mistake on the command line.
type usageError struct{ error }

func (e usageError) Unwrap() error { return e.error }

func badUsage(text string) error { return usageError{errors.New(text)} }

// storeCommand is a command that works on a store of backups, with the options that all of them have.
type storeCommand struct {
	flags   *flag.FlagSet
	args    []string
	s3      store.S3Options
	backups backup.Selection

	identities, recipients []string
}

// storeAction defines its options, calls parse, and does its work.
type storeAction func(*storeCommand, context.Context) error

var backupVerbs = map[string]storeAction{
	"list": (*storeCommand).list, "log": (*storeCommand).log, "verify": (*storeCommand).verify,
}

func runBackup(name string, args []string) int {
	if len(args) > 0 && backupVerbs[args[0]] != nil {
		return runStoreCommand(name, backupUsage, args[1:], backupVerbs[args[0]])
	}
	return runStoreCommand(name, backupUsage, args, (*storeCommand).take)
}

func runStoreCommand(name, usage string, args []string, action storeAction) int {
	// The first signal lets the command end a pause and clean up. The second ends the process.
	signal.Ignore(syscall.SIGPIPE)
	endings := []os.Signal{os.Interrupt, syscall.SIGTERM}
	if !signal.Ignored(syscall.SIGHUP) { // as under nohup
		endings = append(endings, syscall.SIGHUP)
	}
	ctx, stop := signal.NotifyContext(context.Background(), endings...)
	defer stop()
	context.AfterFunc(ctx, stop)

	c := &storeCommand{flags: flag.NewFlagSet("", flag.ContinueOnError), args: args}
	c.backups.Out = report.Printer{Out: os.Stdout, Err: os.Stderr, Clock: clock.Real}
	switch err := action(c, ctx); {
	case errors.As(err, new(usageError)):
		return reportUsage(name, fmt.Sprintf(usage, name), err, 2)
	case err != nil:
		fmt.Fprintf(os.Stderr, "%s: %v\n", name, err)
		return 1
	}
	return 0
}

func (c *storeCommand) parse() error {
	c.flags.SetOutput(io.Discard)
	c.flags.StringVar(&c.backups.Name, "name", "", "")
	c.flags.Func("identity", "", appendTo(&c.identities))
	c.flags.StringVar(&c.s3.Endpoint, "s3-endpoint", "", "")
	c.flags.DurationVar(&c.s3.Timeout, "timeout", time.Minute, "")
	operands, err := client.ParseAnywhere(c.flags, c.args)
	switch {
	case err != nil:
		return usageError{err}
	case len(operands) != 1:
		return badUsage("expected one directory or s3:// URL; pass the server address with --source or --target")
	case c.s3.Timeout <= 0:
		return badUsage("--timeout must be positive")
	case client.MayHoldPassword(c.backups.Name):
		return badUsage("--name cannot be a URL")
	}
	if c.backups.Store.Store, err = store.New(operands[0], c.s3); err != nil {
		return usageError{err}
	}
	if err := checkLocation(operands[0]); err != nil {
		return err
	}
	return c.loadKeys()
}

// appendTo collects the values of an option that may be repeated.
func appendTo(values *[]string) func(string) error {
	return func(value string) error {
		*values = append(*values, value)
		return nil
	}
}

// loadKeys runs after the options are parsed, because package flag would quote a private key in its error.
func (c *storeCommand) loadKeys() error {
	for _, path := range c.identities {
		if err := c.backups.Store.AddIdentities(vfs.OS(""), path); err != nil {
			return fmt.Errorf("--identity: %w", err)
		}
	}
	for _, key := range c.recipients {
		if err := c.backups.Store.AddRecipients(vfs.OS(""), key); err != nil {
			return fmt.Errorf("--recipient: %w", err)
		}
	}
	return nil
}

// likelyVerbs are words that people try as commands. None of them should become a folder full of data.
var likelyVerbs = strings.Fields("list ls log follow show status verify check restore create now prune delete rm help")

// checkLocation refuses what is most likely not meant as a store.
func checkLocation(location string) error {
	if id := filepath.Base(location); archive.IsID(id) {
		return badUsage("this path is a single backup; pass its parent directory, with --id " + id)
	}
	mistake := ""
	switch {
	case slices.Contains(likelyVerbs, location):
		mistake = "expected a store"
	case strings.HasPrefix(strings.ToLower(location), "s3:") && !strings.HasPrefix(location, "s3://"):
		mistake = "an S3 location must begin with s3://"
	case isHostPort(location) && !strings.ContainsAny(location, `/\`):
		mistake = "pass the server address with --source or --target"
	default:
		return nil
	}
	return badUsage(fmt.Sprintf("%s; for a directory named %[2]s, write ./%[2]s", mistake, location))
}

// setID refuses an empty ID, which would come from an unset variable and select the newest backup.
func (c *storeCommand) setID(id string) error {
	if id == "" {
		return errors.New("it is empty")
	}
	c.backups.ID = id
	return nil
}

func (c *storeCommand) take(ctx context.Context) (err error) {
	var source seedFlags
	source.Host = "localhost"
	source.define(c.flags, "source")
	every := c.flags.Duration("every", 0, "")
	keep := c.flags.Int("keep", 0, "")
	maxPause := c.flags.Duration("max-pause", 3*time.Second, "")
	follows := c.flags.Bool("follow", false, "")
	segmentTime := c.flags.Duration("segment-time", 10*time.Second, "")
	c.flags.Func("recipient", "", appendTo(&c.recipients))
	if err := c.parse(); err != nil {
		return err
	}
	if *every < 0 || *keep < 0 || *maxPause < time.Millisecond || *segmentTime <= 0 {
		return badUsage("--every, --keep, --max-pause and --segment-time must be positive")
	}
	if len(c.identities) > 0 && len(c.recipients) == 0 {
		return badUsage("--identity only decrypts; to encrypt, pass the public key as --recipient")
	}
	in := c.backups
	job := backup.Job{Store: in.Store, Name: in.Name, Keep: *keep, MaxPause: *maxPause, Out: in.Out}
	job.Reload = func() (deployment.Seed, error) { return source.seed(c.s3.Timeout) }
	if job.Source, err = job.Reload(); err != nil {
		return err
	}
	if *follows {
		return job.Follow(ctx, cmp.Or(*every, 24*time.Hour), *segmentTime)
	}
	if *every > 0 {
		return job.Repeat(ctx, *every)
	}
	return job.Run(ctx)
}

func (c *storeCommand) list(ctx context.Context) error {
	if err := c.parse(); err != nil {
		return err
	}
	return c.backups.List(ctx)
}

func (c *storeCommand) log(ctx context.Context) error {
	var filter backup.Filter
	c.flags.Func("since", "", setTime(&filter.Since))
	c.flags.Func("until", "", setTime(&filter.Until))
	c.flags.StringVar(&filter.Command, "command", "", "")
	c.flags.StringVar(&filter.Key, "key", "", "")
	if err := c.parse(); err != nil {
		return err
	}
	return c.backups.Log(ctx, filter)
}

// setTime takes a time with its zone, or how long ago it was. A guessed zone could restore the wrong hour.
func setTime(t *time.Time) func(string) error {
	return func(text string) (err error) {
		if ago, err := time.ParseDuration(text); err == nil && ago >= 0 {
			*t = clock.Real.Wall().Time().Add(-ago)
			return nil
		}
		*t, err = time.Parse(time.RFC3339, text)
		if err != nil || t.UnixMilli() <= 0 {
			return errors.New("expected a time such as 2026-12-30T14:05:00Z, or a duration such as 10m")
		}
		return nil
	}
}

func (c *storeCommand) verify(ctx context.Context) error {
	c.flags.Func("id", "", c.setID)
	c.flags.StringVar(&c.backups.TierDir, "tier-dir", "", "")
	all := c.flags.Bool("all", false, "")
	var point backup.Point
	c.flags.Func("until", "", func(text string) error {
		if text != "latest" {
			return errors.New(`only "latest" can be verified`)
		}
		point.Latest = true
		return nil
	})
	if err := c.parse(); err != nil {
		return err
	}
	if *all && c.backups.ID == "" {
		return c.backups.VerifyAll(ctx, point)
	}
	return c.backups.Verify(ctx, point)
}

// seedFlags are the options for the source of a backup, or the target of a restore.
type seedFlags struct {
	client.Options
	primary string
}

func (f *seedFlags) define(set *flag.FlagSet, role string) {
	f.Passwords.Role = role
	f.DefineURL(set, role)
	f.DefineLogin(set, role+"-")
	f.Define(set)
	set.StringVar(&f.primary, "sentinel", "", "")
}

func (f *seedFlags) seed(timeout time.Duration) (deployment.Seed, error) {
	e, err := wholeServer(f.Options)
	if err != nil {
		return deployment.Seed{}, usageError{fmt.Errorf("%s: %w", f.Passwords.Role, err)}
	}
	password, err := deployment.SentinelPasswords.RolePassword(os.Getenv)
	config := remote.Config{Endpoint: e, Timeout: timeout, Name: "sigrun-backup"}
	return deployment.Seed{
		Config: config, Sentinel: f.primary, SentinelPassword: password, SentinelOption: "--sentinel",
	}, err
}
