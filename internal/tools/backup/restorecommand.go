package backup

import (
	"cmp"
	"context"
	"errors"
	"path/filepath"
	"slices"
	"strconv"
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
By default, it restores all data at the latest point: the newest backup, and any writes archived since.

  With replicas     Restore only the primary. With Sentinel and --dir, first disable failover-empty-primary.
  A quorum group    With --dir, stop all members and restore the first in quorum-members. On the others, move
                    the quorum directory and all RDB files out of the data directory.
  A cluster         With --dir, restore one --shard on each machine. --target takes any number of shards.
  Valkey or Redis   With --dir, start with appendonly no and the modules that the data needs. If the server
                    rejects the file, see --rdb-version and --skip-types.

If the data barely fits into the target, raise its maxmemory by 20% during the restore.`,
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
	common  restore.Common
	dir     restore.Directory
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
	set.BoolVar(&o.common.Replace, "replace", false,
		"with --dir, move existing data aside; with --target, delete all existing data")
	set.BoolVar(&o.common.DryRun, "dry-run", false, "make all checks and say what would happen, but change nothing")
	set.Func("slots", "only the keys in this `LIST` of hash slots, such as 0-99,200, from any shard", o.addSlots)
	set.Func("skip-types", "omit this `LIST` of types: names that TYPE returns, functions and search",
		o.common.SkipTypes.Add)
	cmdline.Complete(cmd, "until", func([]string) []string { return []string{"latest"} })
	cmdline.Complete(cmd, "skip-types", func([]string) []string {
		return append([]string{"functions", "search"}, value.TypeNames()...)
	})

	cmdline.Section(cmd, "Into a directory")
	set.StringVar(&o.dir.Path, "dir", "", "the `DIR` of a stopped server")
	set.StringVar(&o.dir.FileName, "dbfilename", "",
		"the `NAME` of the RDB file (default: dump.rdb, and any other name that the old data had)")
	set.IntVar(&o.dir.RDBVersion, "rdb-version", 0, "`N` is 14 for Redis 8.8, 12 for 7.4, 10 for 7.0, "+
		"80 for Valkey 9.1, 79 for 9.0 (default: 11, for Valkey and Redis 7.2, unless the data needs more)")
	set.IntVar(&o.request.Shard, "shard", 0, "only the slots that shard `N` had (default: each to DIR/shard-N)")

	cmdline.Section(cmd, "Into a server")
	set.Func("db", "only the keys of database `N`, without functions and indexes. They go to the database that the "+
		"URL ends with, as in host:6379/2, or else to N. All other databases stay, also with --replace", o.setDB)
	set.StringArrayVar(&o.servers.Keys.Match, "match", nil, "only keys that match this glob `PATTERN`; repeatable. "+
		"With --match or --slots, all other keys, functions and indexes stay, and --replace only overwrites")
	set.BoolVar(&o.servers.KeepExisting, "keep-existing", false,
		"with --match or --slots, restore only the keys that the target lacks")
	set.StringVar((*string)(&o.servers.Setup), setupOption, "", "restore those of the backup, or choose with "+
		"`[=no|only]` (default: only into another quorum group, and without --replace)")
	set.Lookup(setupOption).NoOptDefVal = string(restore.WithSetup)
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

func (o *restoreOptions) setDB(text string) error {
	db, err := strconv.ParseUint(text, 10, 30)
	if err != nil {
		return errors.New("expected the number of a database")
	}
	o.servers.Keys.OneDB, o.servers.Keys.SourceDB, o.servers.Keys.TargetDB = true, int(db), int(db)
	return nil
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
	selectsKeys := len(o.servers.Keys.Match) > 0 || o.request.Slots != nil
	switch {
	case hasDir == o.target.HasAddress():
		return cmdline.Usage("expected either --dir DIR or --target URL, such as --target localhost")
	case o.untils+min(len(o.request.Before), 1) > 1:
		return cmdline.Usage("expected only one of --before and --until")
	case o.request.Shard < 0 || o.request.Shard > 0 && !hasDir:
		return cmdline.Usage("--shard counts from 1, and needs --dir")
	case o.request.Shard > 0 && o.request.Slots != nil:
		return cmdline.Usage("expected only one of --shard and --slots")
	case hasDir && (!o.servers.Keys.IsAll() || o.servers.KeepExisting):
		return cmdline.Usage("--db, --match and --keep-existing need --target")
	case o.servers.Setup != "" && (hasDir || !slices.Contains([]string{"yes", "no", "only"}, string(o.servers.Setup))):
		return cmdline.Usage("--users-and-settings takes =yes, =no or =only, and needs --target")
	case o.target.DB != 0 && !o.servers.Keys.OneDB:
		return cmdline.Usage("the URL names a database; say with --db which one of the backup goes there")
	case o.servers.KeepExisting && (!selectsKeys || o.common.Replace):
		return cmdline.Usage("--keep-existing needs --match or --slots, and excludes --replace")
	case o.dir.RDBVersion != 0 && (!hasDir || !rdb.Writable(o.dir.RDBVersion)):
		return cmdline.Usage("--rdb-version takes 9 to 14 or 79 to 81, and needs --dir")
	case o.dir.FileName != "" && o.dir.FileName != filepath.Base(o.dir.FileName):
		return cmdline.Usage("--dbfilename cannot be a path")
	}
	return nil
}

func (o *restoreOptions) run(ctx context.Context) (err error) {
	if err := o.check(); err != nil {
		return err
	}
	o.common.TierDir, o.common.Out = o.TierDir, o.Out
	o.dir.Common, o.servers.Common = o.common, o.common
	into := o.dir.Restore
	if o.target.HasAddress() {
		if o.target.NamesDatabase {
			o.servers.Keys.TargetDB, o.target.DB = o.target.DB, 0
		}
		if o.servers.Target, err = o.wholeServer(&o.target); err != nil {
			return err
		}
		into = o.servers.Restore
	}
	source, err := o.Open(ctx, o.request)
	if err != nil {
		return err
	}
	return into(ctx, source)
}
