package main

import (
	"cmp"
	"context"
	"errors"
	"flag"
	"path/filepath"
	"strings"

	"sigrun/internal/base/hashslot"
	"sigrun/internal/storage/rdb"
	"sigrun/internal/sys/vfs"
	"sigrun/internal/tools/backup"
	"sigrun/internal/tools/backup/restore"
	"sigrun/internal/tools/shared/replstream"
)

const restoreUsage = `Usage: %[1]s STORE --dir DIR [OPTION]...      restore into the directory of a stopped server
       %[1]s STORE --target URL [OPTION]...   restore into a running server, group or cluster

By default, this restores all data at the latest point: the newest backup, and any writes archived since.
  --id ID                 restore this backup, without later writes unless you add --until or --before
  --before POSITION       replay the archive up to this position from "backup log", without its transaction
                          In a cluster of groups, repeat the option for each shard that has the mistake.
  --until TIME            replay the archive up to a time such as 2026-12-30T14:05:00Z, 10m (ago) or latest
  --replace               with --dir, move existing data aside; with --target, delete all existing data
  --slots 0-99,200        restore only the keys in these hash slots, from whichever shards had them
  --skip-types A,B        omit these data types: names that TYPE returns, "functions" and "search"
` + tierUsage + `
Into a directory:
  --dbfilename dump.rdb   the name of the RDB file
  --rdb-version N         14 for Redis 8.8, 12 for 7.4, 10 for 7.0; 80 for Valkey 9.1, 79 for 9.0
                          The default is 11 (Valkey and Redis 7.2), unless the data needs a later version.
  --shard N               restore the slots that shard N had; by default each shard goes to DIR/shard-N

Into a server:
  --target URL            the same as -u; the long options for connecting also take the prefix --target-
  --sentinel NAME         restore into the primary NAME; --target is then a Sentinel
  --match PATTERN         restore only the keys that match this glob pattern; repeatable
                          With --match or --slots, all other keys stay, and --replace only overwrites.
  --keep-existing         with --match or --slots, restore only the keys that the target lacks
` + connectingUsage + `
SIGRUN_TARGET_PASSWORD, or the file in SIGRUN_TARGET_PASSWORD_FILE, overrides the other variables.
A Sentinel gets only SIGRUN_SENTINEL_PASSWORD.
` + storeUsage

func runRestore(name string, args []string) int {
	return runStoreCommand(name, restoreUsage, args, (*storeCommand).restore)
}

// pointFlags are the options for a restore to a point in time.
type pointFlags struct {
	backup.Point
	given int // how many of them
}

func (f *pointFlags) define(set *flag.FlagSet) {
	set.Func("before", "", func(text string) error {
		if len(f.Before) == 0 {
			f.given++
		}
		position, err := replstream.ParsePosition(text)
		f.Before = append(f.Before, position)
		return err
	})
	set.Func("until", "", func(text string) error {
		f.given++
		if text == "latest" {
			f.Latest = true
			return nil
		}
		return setTime(&f.Until)(text)
	})
}

// restoreFlags are the options of a restore, apart from those of the store.
type restoreFlags struct {
	target  seedFlags
	point   pointFlags
	slots   *hashslot.SlotSet
	shard   int
	dir     restore.Directory // also has the options that both destinations take
	servers restore.Servers
}

func (f *restoreFlags) define(set *flag.FlagSet) {
	f.target.define(set, "target")
	f.point.define(set)
	set.Func("slots", "", f.addSlots)
	set.IntVar(&f.shard, "shard", 0, "")
	set.StringVar(&f.dir.Path, "dir", "", "")
	set.StringVar(&f.dir.FileName, "dbfilename", "dump.rdb", "")
	set.StringVar(&f.dir.TierDir, "tier-dir", "", "")
	set.BoolVar(&f.dir.Replace, "replace", false, "")
	set.IntVar(&f.dir.RDBVersion, "rdb-version", 0, "")
	set.Func("skip-types", "", f.dir.SkipTypes.Add)
	set.Func("match", "", appendTo(&f.servers.Match))
	set.BoolVar(&f.servers.KeepExisting, "keep-existing", false, "")
}

// addSlots takes ranges that commas or spaces separate. Servers print them with spaces.
func (f *restoreFlags) addSlots(list string) error {
	added := new(hashslot.SlotSet)
	if err := added.UnmarshalText([]byte(strings.ReplaceAll(list, ",", " "))); err != nil {
		return err
	}
	if added.Empty() {
		return errors.New("it is empty")
	}
	f.slots = added.Union(cmp.Or(f.slots, added))
	return nil
}

func (f *restoreFlags) check() error {
	hasDir := f.dir.Path != ""
	selectsKeys := len(f.servers.Match) > 0 || f.slots != nil
	switch {
	case hasDir == f.target.HasAddress():
		return badUsage("expected either --dir DIR or --target URL, such as --target localhost")
	case f.point.given > 1:
		return badUsage("expected only one of --before and --until")
	case f.shard < 0 || f.shard > 0 && !hasDir:
		return badUsage("--shard counts from 1, and needs --dir")
	case f.shard > 0 && f.slots != nil:
		return badUsage("expected only one of --shard and --slots")
	case hasDir && (len(f.servers.Match) > 0 || f.servers.KeepExisting):
		return badUsage("--match and --keep-existing need --target")
	case f.servers.KeepExisting && (!selectsKeys || f.dir.Replace):
		return badUsage("--keep-existing needs --match or --slots, and excludes --replace")
	case f.dir.RDBVersion != 0 && (!hasDir || !rdb.Writable(f.dir.RDBVersion)):
		return badUsage("--rdb-version takes 9 to 14 or 79 to 81, and needs --dir")
	case f.dir.FileName != filepath.Base(f.dir.FileName):
		return badUsage("--dbfilename cannot be a path")
	}
	return nil
}

func (c *storeCommand) restore(ctx context.Context) (err error) {
	f := restoreFlags{dir: restore.Directory{FS: vfs.OS(""), Loader: c.backups.Loader()}}
	f.define(c.flags)
	c.flags.Func("id", "", c.setID)
	if err := c.parse(); err != nil {
		return err
	}
	if err := f.check(); err != nil {
		return err
	}

	into := f.dir.Restore
	if f.target.HasAddress() {
		if f.servers.Target, err = f.target.seed(c.s3.Timeout); err != nil {
			return err
		}
		f.servers.Replace, f.servers.Loader = f.dir.Replace, f.dir.Loader
		into = f.servers.Restore
	}
	c.backups.TierDir, c.backups.Replaces = f.dir.TierDir, f.dir.Replace
	return c.backups.Open(ctx, backup.Request{Point: f.point.Point, Slots: f.slots, Shard: f.shard}, into)
}
