// Package keycopy copies keys from one running server to another, with DUMP and RESTORE.
package keycopy

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strconv"
	"time"

	"sigrun/internal/base/clock"
	"sigrun/internal/net/client"
	"sigrun/internal/storage/rdb"
	"sigrun/internal/tools/migrate/remote"
	"sigrun/internal/tools/migrate/verify"
)

// DumpBatch is how many whole values are in memory at a time.
const DumpBatch = 32

// Copier copies from the source of a pair to its target. It is not safe for concurrent use.
type Copier struct {
	verify.Pair
	// KeepsExisting makes the copier leave every key alone that the target has.
	KeepsExisting bool

	Bytes       int64 // total size of the payloads copied so far
	Skipped     int64 // keys whose type package verify does not know
	RuleRefusal error // why the target last refused a compaction rule

	series map[int]map[string]bool // database → time series overwritten on the target
}

// New returns a copier for the two connections of p.
func New(p verify.Pair) *Copier { return &Copier{Pair: p, series: map[int]map[string]bool{}} }

// CopyKeys overwrites keys on the target, and deletes those that the source does not have.
func (c *Copier) CopyKeys(ctx context.Context, db int, keys []string) error {
	if err := c.Select(ctx, db); err != nil {
		return err
	}
	for batch := range slices.Chunk(keys, DumpBatch) {
		known, err := c.dropUnknownTypes(ctx, db, batch)
		if err != nil {
			return err
		}
		c.Skipped += int64(len(batch) - len(known))
		if err := c.copyBatch(ctx, known); err != nil {
			return err
		}
	}
	return nil
}

// copyBatch copies keys of the selected database with DUMP and RESTORE.
func (c *Copier) copyBatch(ctx context.Context, keys []string) error {
	// In this order, a key that expires in between is not copied without its expiry.
	expiries, _, err := c.Source.Expiries(ctx, keys)
	if err != nil {
		return err
	}
	payloads, err := c.Source.DoAll(ctx, remote.ForKeys("DUMP", keys)...)
	if err != nil {
		return err
	}
	if err := c.Target.LiftLimits(ctx); err != nil {
		return err
	}

	commands := make([]remote.Command, len(keys))
	for i, payload := range payloads {
		commands[i] = c.copyCommand(keys[i], payload, expiries[i])
		c.Bytes += int64(len(payload.Text))
	}

	replies, err := c.sendRetryingOOM(ctx, commands)
	for i, reply := range replies {
		if remote.Refused(reply.Err, "payload version") {
			const advice = "if the source is Sigrun, set its rdb-version to one that the target reads"
			return fmt.Errorf("%w (%s)", reply.Err, advice)
		}
		if reply.Err != nil && !remote.Refused(reply.Err, "BUSYKEY") {
			return fmt.Errorf("cannot copy the key %.100q: %w", keys[i], reply.Err)
		}
	}
	return err
}

// copyCommand returns the target's command for a reply to DUMP. expiry is negative for a key that does not expire.
func (c *Copier) copyCommand(key string, payload client.Reply, expiry int64) remote.Command {
	restore := remote.Command{"RESTORE", key, strconv.FormatInt(max(expiry, 0), 10), payload.Text, "ABSTTL"}
	switch {
	case payload.Nil && c.KeepsExisting:
		return remote.Command{"PING"} // keeps the replies in step with the keys
	case payload.Nil:
		return remote.Command{"UNLINK", key}
	case c.KeepsExisting:
		return restore
	}
	return append(restore, "REPLACE")
}

// dropUnknownTypes returns the keys without those of unknown types, and notes the series among them.
func (c *Copier) dropUnknownTypes(ctx context.Context, db int, keys []string) (known []string, err error) {
	kinds, err := c.Source.DoAll(ctx, remote.ForKeys("TYPE", keys)...)
	for i, kind := range kinds {
		if verify.Comparable(kind.Text) {
			known = append(known, keys[i])
		}
		if kind.Text == verify.SeriesType {
			c.overwritten(db, keys[i])
		}
	}
	return known, err
}

// oomTimeout is how long a target may refuse all writes for lack of memory. Sigrun does so for a moment when it has to
// compress much.
const oomTimeout = 3 * time.Second

// sendRetryingOOM pipelines the commands to the target. It retries from the first OOM reply while the target frees
// memory, and gives up after oomTimeout without progress.
func (c *Copier) sendRetryingOOM(ctx context.Context, commands []remote.Command) ([]client.Reply, error) {
	replies := make([]client.Reply, len(commands))
	sent, giveUpAt := 0, clock.Real.Mono().Add(oomTimeout)
	err := remote.Poll(ctx, func() (done bool, err error) {
		latest, err := c.Target.Pipeline(ctx, commands[sent:]...)
		copy(replies[sent:], latest)
		refused := slices.IndexFunc(latest, func(r client.Reply) bool { return remote.Refused(r.Err, "OOM") })
		if refused > 0 {
			sent, giveUpAt = sent+refused, clock.Real.Mono().Add(oomTimeout)
		}
		return refused < 0 || clock.Real.Mono() > giveUpAt, err
	})
	return replies, err
}

// dumpVersions has the RDB version that servers read from a release on. The first row that applies wins.
var dumpVersions = []struct {
	field        string // INFO field with the server's version
	major, minor int
	rdb          int
}{
	{"sigrun_version", 0, 0, rdb.Version},
	{"valkey_version", 9, 2, rdb.VersionValkey92},
	{"valkey_version", 9, 0, rdb.Version},
	{"redis_version", 8, 8, rdb.VersionRedis88},
	{"redis_version", 8, 6, rdb.VersionRedis86},
	{"redis_version", 7, 4, rdb.VersionRedis74},
	{"redis_version", 7, 2, rdb.VersionRedis72}, // also what older Valkeys say
	{"redis_version", 7, 0, rdb.VersionRedis70},
}

// DumpVersion returns the newest RDB version that the server with that INFO reads, among those that Sigrun writes.
func DumpVersion(info client.Info) int {
	for _, v := range dumpVersions {
		var major, minor int
		_, err := fmt.Sscanf(info[v.field], "%d.%d", &major, &minor)
		if err == nil && cmp.Or(major-v.major, minor-v.minor) >= 0 {
			return v.rdb
		}
	}
	return rdb.VersionRedis5
}
