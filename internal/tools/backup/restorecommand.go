package backup

import (
	"cmp"
	"context"
	"errors"
	"path/filepath"
	"strings"

	"github.com/spf13/cobra"

	"sigrun/internal/base/hashslot"
	"sigrun/internal/storage/rdb"
	"sigrun/internal/storage/value"
	"sigrun/internal/sys/vfs"
	"sigrun/internal/tools/backup/restore"
	"sigrun/internal/tools/shared/cmdline"
	"sigrun/internal/tools/shared/replstream"
)

var restoreHelp = cmdline.Help{
	Use:   "restore STORE (--dir DIR | --target URL) [OPTION]...",
	Short: "restore a backup into a directory or a running server",
	Long: `Restores into the directory of a stopped server, or into a running server, group or cluster.
By default, it restores all data at the latest point: the newest backup, and any writes archived since.`,
	Examples: `sigrun restore /var/backups/sigrun --target redis://db:6379 --until 10m
systemctl stop sigrun-server  # with the deb and rpm packages; start it again after the next line
runuser -u sigrun -- sigrun restore /var/backups/sigrun --dir /var/lib/sigrun --replace`,
}

// restoreOptions are the command line of a restore.
type restoreOptions struct {
	storeOptions
	request Request
	untils  int // how often --until was given
	target  cmdline.Server
	dir     restore.Directory // also has the options that both destinations take
	servers restore.Servers
}

// RestoreCommand returns "restore".
func RestoreCommand(env *cmdline.Env) *cobra.Command {
	o := &restoreOptions{storeOptions: storeOptions{env: env}, dir: restore.Directory{FS: vfs.OS("")}}
	return o.command(restoreHelp, o.define, o.run)
}

func (o *restoreOptions) define(cmd *cobra.Command) {
	set := cmd.Flags()
	o.defineLoading(cmd, "restore the backup with this `ID`, without later writes unless you add --until or --before")
	set.Func("before", "replay the archive up to this `POSITION` from 'backup log', without its transaction; "+
		"in a cluster of groups, repeat it for each shard that has the mistake", o.addPosition)
	set.Func("until", "replay the archive up to a `TIME` such as 2026-12-30T14:05:00Z, 10m (ago) or latest",
		o.setUntil)
	set.BoolVar(&o.dir.Replace, "replace", false,
		"with --dir, move existing data aside; with --target, delete all existing data")
	set.Func("slots", "only the keys in this `LIST` of hash slots, such as 0-99,200, from any shard", o.addSlots)
	set.Func("skip-types", "omit this `LIST` of types: names that TYPE returns, functions and search",
		o.dir.SkipTypes.Add)
	cmdline.Complete(cmd, "until", func([]string) []string { return []string{"latest"} })
	cmdline.Complete(cmd, "skip-types", func([]string) []string {
		return append([]string{"functions", "search"}, value.TypeNames()...)
	})

	cmdline.Section(cmd, "Into a directory")
	set.StringVar(&o.dir.Path, "dir", "", "the `DIR` of a stopped server")
	set.StringVar(&o.dir.FileName, "dbfilename", "dump.rdb", "the `NAME` of the RDB file")
	set.IntVar(&o.dir.RDBVersion, "rdb-version", 0, "`N` is 14 for Redis 8.8, 12 for 7.4, 10 for 7.0, "+
		"80 for Valkey 9.1, 79 for 9.0 (default: 11, for Valkey and Redis 7.2, unless the data needs more)")
	set.IntVar(&o.request.Shard, "shard", 0, "only the slots that shard `N` had (default: each to DIR/shard-N)")

	cmdline.Section(cmd, "Into a server")
	set.StringArrayVar(&o.servers.Match, "match", nil, "only the keys that match this glob `PATTERN`; repeatable. "+
		"With --match or --slots, all other keys stay, and --replace only overwrites")
	set.BoolVar(&o.servers.KeepExisting, "keep-existing", false,
		"with --match or --slots, restore only the keys that the target lacks")
	defineServer(cmd, &o.target, "target")
}

func (o *restoreOptions) addPosition(text string) error {
	position, err := replstream.ParsePosition(text)
	o.request.Before = append(o.request.Before, position)
	return err
}

func (o *restoreOptions) setUntil(text string) error {
	o.untils++
	if text == "latest" {
		o.request.Latest = true
		return nil
	}
	return setTime(&o.request.Until)(text)
}

// addSlots takes ranges that commas or spaces separate. Servers print them with spaces.
func (o *restoreOptions) addSlots(list string) error {
	added := new(hashslot.SlotSet)
	if err := added.UnmarshalText([]byte(strings.ReplaceAll(list, ",", " "))); err != nil {
		return err
	}
	if added.Empty() {
		return errors.New("it is empty")
	}
	o.request.Slots = added.Union(cmp.Or(o.request.Slots, added))
	return nil
}

func (o *restoreOptions) check() error {
	hasDir := o.dir.Path != ""
	selectsKeys := len(o.servers.Match) > 0 || o.request.Slots != nil
	switch {
	case hasDir == o.target.HasAddress():
		return cmdline.Usage("expected either --dir DIR or --target URL, such as --target localhost")
	case o.untils+min(len(o.request.Before), 1) > 1:
		return cmdline.Usage("expected only one of --before and --until")
	case o.request.Shard < 0 || o.request.Shard > 0 && !hasDir:
		return cmdline.Usage("--shard counts from 1, and needs --dir")
	case o.request.Shard > 0 && o.request.Slots != nil:
		return cmdline.Usage("expected only one of --shard and --slots")
	case hasDir && (len(o.servers.Match) > 0 || o.servers.KeepExisting):
		return cmdline.Usage("--match and --keep-existing need --target")
	case o.servers.KeepExisting && (!selectsKeys || o.dir.Replace):
		return cmdline.Usage("--keep-existing needs --match or --slots, and excludes --replace")
	case o.dir.RDBVersion != 0 && (!hasDir || !rdb.Writable(o.dir.RDBVersion)):
		return cmdline.Usage("--rdb-version takes 9 to 14 or 79 to 81, and needs --dir")
	case o.dir.FileName != filepath.Base(o.dir.FileName):
		return cmdline.Usage("--dbfilename cannot be a path")
	}
	return nil
}

func (o *restoreOptions) run(ctx context.Context) (err error) {
	if err := o.check(); err != nil {
		return err
	}
	o.dir.TierDir, o.dir.Out = o.TierDir, o.Out
	into := o.dir.Restore
	if o.target.HasAddress() {
		if o.servers.Target, err = o.wholeServer(&o.target); err != nil {
			return err
		}
		o.servers.Replace, o.servers.Loader = o.dir.Replace, o.dir.Loader
		into = o.servers.Restore
	}
	return o.Open(ctx, o.request, into)
}
