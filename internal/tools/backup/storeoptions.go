package backup

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"sigrun/internal/base/clock"
	"sigrun/internal/sys/vfs"
	"sigrun/internal/tools/backup/archive"
	"sigrun/internal/tools/backup/store"
	"sigrun/internal/tools/shared/cmdline"
	"sigrun/internal/tools/shared/deployment"
)

// storeHelp ends the description of each command that works on a store.
const storeHelp = "\n\nSTORE is a directory or s3://bucket/prefix. In S3, a compressed shard can have up to 156 GiB."

// storeOptions are what all commands on a store of backups have on their command line.
type storeOptions struct {
	Selection
	env *cmdline.Env
	s3  store.S3Options

	identities, recipients []string
}

// command returns a command that opens the store in its operand, and calls run. define adds its own options.
func (o *storeOptions) command(
	help cmdline.Help, define func(*cobra.Command), run func(context.Context) error,
) *cobra.Command {
	help.Long += storeHelp
	help.Args = cmdline.Operands(1, 1, "one directory or s3:// URL; pass the server address with --source or --target")
	cmd := o.env.Command(help, func(args []string) error {
		if err := o.open(args[0]); err != nil {
			return err
		}
		return run(o.env.Context())
	})
	define(cmd)
	set := cmdline.Section(cmd, "The store")
	set.StringVar(&o.Name, "name", "", "the source's `NAME` in a shared store; new backups default to its address")
	set.StringArrayVar(&o.identities, "identity", nil, "a `FILE` of private keys to decrypt with; may be repeated")
	set.StringVar(&o.s3.Endpoint, "s3-endpoint", "", "the `URL` of an S3 provider other than Amazon")
	set.DurationVar(&o.s3.Timeout, "timeout", DefaultTimeout, "wait this `DURATION` for a server or S3")
	cmdline.Variable(cmd, "AWS_ACCESS_KEY_ID, AWS_SECRET_ACCESS_KEY, AWS_REGION", "for S3")
	cmdline.Variable(cmd, "SSL_CERT_FILE", "the private CA certificate of an S3 service")
	return cmd
}

func (o *storeOptions) open(location string) (err error) {
	switch {
	case o.s3.Timeout <= 0:
		return cmdline.Usage("--timeout must be positive")
	case cmdline.MayBeSecret(o.Name):
		return cmdline.Usage("--name cannot be a URL")
	}
	o.Out, o.s3.Warn = o.env.Out, o.env.Out.Warn
	if o.Store.Store, err = store.New(location, o.s3); err != nil {
		return cmdline.Usage("%w", err)
	}
	if err := checkLocation(location); err != nil {
		return err
	}
	for _, path := range o.identities {
		if err := o.Store.AddIdentities(vfs.OS(""), path); err != nil {
			return fmt.Errorf("--identity: %w", err)
		}
	}
	for _, key := range o.recipients {
		if err := o.Store.AddRecipients(vfs.OS(""), key); err != nil {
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
		return cmdline.Usage("this path is a single backup; pass its parent directory, with --id %s", id)
	}
	mistake := ""
	switch {
	case strings.HasPrefix(location, "AGE-") && cmdline.MayBeSecret(location):
		return cmdline.Usage("expected a store, not a private key")
	case slices.Contains(likelyVerbs, location):
		mistake = "expected a store"
	case strings.HasPrefix(strings.ToLower(location), "s3:") && !strings.HasPrefix(location, "s3://"):
		mistake = "an S3 location must begin with s3://"
	case cmdline.IsHostPort(location) && !strings.ContainsAny(location, `/\`):
		mistake = "pass the server address with --source or --target"
	default:
		return nil
	}
	return cmdline.Usage("%s; for a directory named %[2]s, write ./%[2]s", mistake, location)
}

// defineLoading adds the options of the commands that load a backup.
func (o *storeOptions) defineLoading(cmd *cobra.Command, idHelp string) {
	cmd.Flags().Func("id", idHelp, func(id string) error {
		if id == "" { // it would come from an unset variable, and select the newest backup
			return errors.New("it is empty")
		}
		o.ID = id
		return nil
	})
	cmd.Flags().StringVar(&o.TierDir, "tier-dir", "", "work in `DIR`, for a backup that is larger than memory")
	cmdline.Complete(cmd, "id", func(operands []string) (ids []string) {
		files, _ := vfs.OS("").List(strings.Join(operands, "")) // a bucket would take too long
		for _, file := range files {
			if archive.IsID(file.Name()) {
				ids = append(ids, file.Name())
			}
		}
		return ids
	})
}

// defineServer adds the options for the source of a backup, or the target of a restore.
func defineServer(cmd *cobra.Command, s *cmdline.Server, role string) {
	s.Passwords.Role = role
	cmdline.Section(cmd, "The "+role+" (its login options also take the prefix --"+role+"-)")
	s.DefineAddress(cmd, role)
	s.DefineSentinel(cmd)
	s.DefineLogin(cmd, "")
}

// wholeServer returns the seed for a command that copies all databases.
func (o *storeOptions) wholeServer(s *cmdline.Server) (deployment.Seed, error) {
	if s.DB != 0 {
		return deployment.Seed{}, cmdline.Usage("a URL cannot select a database: all databases are included")
	}
	seed, err := s.Seed(o.env, o.s3.Timeout)
	seed.Name = "sigrun-backup"
	return seed, err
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
