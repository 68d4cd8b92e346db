// Package restore loads a backup into a data directory, into running servers, or into a scratch server to verify it.
// It checks all checksums before it changes anything.
package restore

import (
	"context"
	"fmt"

	"sigrun/internal/tools/backup/archive"
	"sigrun/internal/tools/backup/report"
)

// Verify loads each shard of b into a scratch server, one after the other.
func (l Loader) Verify(ctx context.Context, b *archive.Backup) error {
	out := l.Out
	if err := check(ctx, b, out); err != nil {
		return err
	}
	var loaded int64
	for i := range b.Shards {
		s, err := l.load(ctx, b, i)
		if err != nil {
			return err
		}
		info, err := s.Info(ctx, "keyspace")
		s.close()
		if err != nil {
			return err
		}
		loaded += info.Keys()
	}
	out.Say("%s is good: the checksums match, and Sigrun loads %s.", b.ID, report.Keys(loaded))
	reportExpired(b, loaded, out)
	return nil
}

func reportSkipped(keys int64, out report.Printer) {
	if keys > 0 {
		out.Say("Left out %s because of --skip-types.", report.Keys(keys))
	}
}

func reportExpired(b *archive.Backup, alive int64, out report.Printer) {
	if expired := b.Total().Keys - alive; expired > 0 {
		out.Say("Left out %s that expired after the backup.", report.Keys(expired))
	}
}

func check(ctx context.Context, b *archive.Backup, out report.Printer) error {
	return explain(b, b.Check(ctx, out.Meter("Checking", report.Bytes, b.Total().Size)))
}

// explain adds advice to an error from reading b.
func explain(b *archive.Backup, err error) error {
	if archive.IsProblem(err) {
		return fmt.Errorf("%s is %w; select another backup with --id", b.ID, err)
	}
	return err
}
