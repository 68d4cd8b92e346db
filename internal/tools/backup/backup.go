// Package backup takes, lists and verifies backups of running servers. Its parts are:
//
//	archive  the files of a backup, their checksums, and which backups can be deleted
//	store    a folder, or a bucket of an S3-compatible service
//	follow   stores the replication stream of a shard, for a restore to any point in time
//	restore  loads a backup into a directory, a running server or a scratch server
package backup

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"path/filepath"
	"time"

	"sigrun/internal/base/clock"
	"sigrun/internal/tools/backup/archive"
	"sigrun/internal/tools/shared/deployment"
	"sigrun/internal/tools/shared/report"
	"sigrun/internal/tools/shared/settings"
)

// Job says what to back up, and where to.
type Job struct {
	Source   deployment.Seed
	Store    archive.Store
	Name     string        // the source's name in the store; "" derives it from the address
	Keep     int           // number of good backups of this source to keep; 0 for all
	MaxPause time.Duration // how long the writes of a cluster may wait; at least a millisecond
	// AcceptsLoss ends all doubts about what the source may have lost before each of the backups.
	AcceptsLoss bool
	// WithSetup says whether to include the users and settings. If it is nil, only encrypted backups of groups do.
	WithSetup *bool
	Out       report.Printer
	// Reload, unless nil, returns Source with its password and certificates read anew. A job that keeps running calls
	// it before it connects, from any goroutine.
	Reload func() (deployment.Seed, error)

	segmentTime time.Duration // set by Follow
}

// Run takes one backup of all slots, and then removes those beyond Keep.
func (j Job) Run(ctx context.Context) error {
	b, summary, err := j.take(ctx, j.Source, j.Source.Timeout, (*archive.Backup).CheckCoverage)
	if err != nil {
		return err
	}
	err = j.prune(ctx, b, 0)
	j.Out.Result("backup", rowOf(b), "%s", summary)
	return err
}

func (j Job) name() string { return cmp.Or(j.Name, defaultName(j.Source)) }

// take stores a backup of the servers behind a seed, unless check finds that it is not what the caller needs. It waits
// up to maxWait for a cluster to settle. summary tells the user what the backup covers.
func (j Job) take(
	ctx context.Context, from deployment.Seed, maxWait time.Duration, check func(*archive.Backup) error,
) (b *archive.Backup, summary string, err error) {
	began := j.Out.Clock.Mono()
	b, err = archive.Begin(ctx, j.Store, j.name(), j.Out.Clock.Wall().Time())
	if err != nil {
		return nil, "", err
	}
	b.Source, b.SegmentTime, b.AcceptsLoss = j.Source.Addr, j.segmentTime.Milliseconds(), j.AcceptsLoss
	err = j.writeShards(ctx, b, from, maxWait)
	if err == nil {
		err = check(b)
	}
	if err == nil && j.segmentTime > 0 {
		err = b.BeginHeads(ctx)
	}
	total := b.Total()
	if err == nil {
		err = b.Commit(ctx, j.Out.Meter("Reading back", report.Bytes, total.Size))
	}
	if err != nil {
		b.Abort(ctx)
		return nil, "", err
	}
	subject := b.Name
	if b.IsPartial() {
		subject = fmt.Sprintf("shard %d of %s", b.Number(0), b.Name)
	}
	elapsed := j.Out.Clock.Mono().Sub(began).Round(time.Millisecond)
	return b, fmt.Sprintf("Backed up %s of %s to %s as %s (%s, %v): all databases and %s.", report.Keys(total.Keys),
		subject, j.Store, b.ID, report.Bytes(total.Size), elapsed, deployment.DescribeSlots(b.Slots())), nil
}

// Repeat runs the job now and then at each interval, until ctx ends. Only a failure of the first run ends it,
// because that is most likely a mistake in the options.
func (j Job) Repeat(ctx context.Context, interval time.Duration) error {
	ticker := clock.NewTicker(interval)
	defer ticker.Stop()
	if err := j.Run(ctx); err != nil {
		return err
	}
	for {
		select {
		case <-ctx.Done():
			return nil
		case <-ticker.C:
		}
		j.Source = j.freshSource()
		if err := j.Run(ctx); err != nil && ctx.Err() == nil {
			j.Out.Warn("backup failed, retrying within %v: %v", interval, err)
		}
	}
}

// freshSource returns Source with reloaded credentials. It keeps the old credentials if they cannot be read.
func (j Job) freshSource() deployment.Seed {
	if j.Reload == nil {
		return j.Source
	}
	source, err := j.Reload()
	hasLostPassword := source.Password == "" && j.Source.Password != "" // a pipe can be read only once
	if err != nil || hasLostPassword {
		return j.Source
	}
	return source
}

// defaultName is the address, with this machine's name for the loopback. Otherwise machines that each back up their
// own server to one bucket would prune each other's backups.
func defaultName(source deployment.Seed) string {
	host, port, _ := net.SplitHostPort(source.Addr)
	if source.Unix { // the path tells the servers of one machine apart
		host = "localhost"
		port, _ = filepath.Abs(source.Addr)
	}
	if host == "localhost" || host == "127.0.0.1" || host == "::1" {
		machine, _ := os.Hostname()
		host = cmp.Or(machine, host)
	}
	name := net.JoinHostPort(host, port)
	if source.Sentinel != "" {
		name += "/" + source.Sentinel
	}
	return name
}

func (j Job) writeShards(ctx context.Context, b *archive.Backup, from deployment.Seed, maxWait time.Duration) error {
	snapshot, err := from.Snapshot(ctx, maxWait, j.MaxPause, j.Out)
	if err != nil {
		return err
	}
	defer snapshot.Close()
	if snapshot.Paused > 0 {
		j.Out.Say("Paused the writes of %d shards for %v.", len(snapshot.Shards),
			snapshot.Paused.Round(100*time.Microsecond))
	}

	if err := j.addSetup(ctx, b, snapshot.Shards[0].Primary); err != nil {
		return err
	}

	var expected int64
	for _, s := range snapshot.Shards {
		expected += s.Info.Keys()
	}
	meter := j.Out.Meter("Backing up", report.Keys, expected)
	b.Shards = make([]archive.Shard, len(snapshot.Shards))
	return deployment.Each(ctx, snapshot.Shards, func(ctx context.Context, i int, s *deployment.SnapshotShard) error {
		return s.Pending.Read(ctx, func(file io.Reader) error {
			return b.WriteShard(ctx, i, func(w io.Writer) (err error) {
				b.Shards[i], err = scan(io.TeeReader(file, w), s.Primary, meter)
				return err
			})
		})
	})
}

// addSetup adds the users and settings of a server to b, if they are wanted.
func (j Job) addSetup(ctx context.Context, b *archive.Backup, from *deployment.Primary) error {
	if !*cmp.Or(j.WithSetup, new(b.Encrypted && from.Info.InGroup())) {
		return nil
	}
	server, err := settings.Read(ctx, from.Conn)
	if err != nil {
		return err
	}
	switch record, err := server.Record(); {
	case err == nil:
		j.Out.Say("The backup includes the users and settings of %s.", from.Addr)
		return b.SetSetup(record)
	case j.WithSetup != nil:
		return fmt.Errorf("cannot read the users and settings: %w", err)
	default: // a user with only the rights for the data must still get that backed up
		j.Out.Warn("the backup has no users and settings: %v; allow that, or pass --users-and-settings=no", err)
		return nil
	}
}

func (j Job) prune(ctx context.Context, newest *archive.Backup, span time.Duration) error {
	if j.Keep == 0 {
		return nil
	}
	pruned, err := newest.Prune(ctx, j.Keep, span, j.Out.Meter("Checking the backups to keep", report.Bytes, 0))
	for _, b := range pruned.Damaged {
		if errors.Is(b.Problem, archive.ErrDamaged) {
			err = errors.Join(err, fmt.Errorf("%s is %w; check the store, and delete that backup", b.ID, b.Problem))
		} else {
			j.Out.Warn("%s does not count toward --keep, because it is %v", b.ID, b.Problem)
		}
	}
	for _, b := range pruned.Spared {
		j.Out.Warn("keeping %s (%s), because the source may have lost data around then; if it has all that you "+
			"need, take a backup with --accept-loss", b.ID, report.Keys(b.Total().Keys))
	}
	for _, b := range pruned.Foreign {
		j.Out.Warn("cannot remove the old backup %s: permission denied", b.ID)
	}
	for _, b := range pruned.Removed {
		j.Out.Say("Removed %s.", b.ID)
	}
	if pruned.Segments > 0 {
		j.Out.Say("Removed %d files with writes from before the oldest backup.", pruned.Segments)
	}
	if err != nil {
		return fmt.Errorf("the new backup is complete, but --keep has met a problem: %w", err)
	}
	return nil
}
