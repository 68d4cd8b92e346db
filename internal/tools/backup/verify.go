package backup

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"sigrun/internal/tools/backup/archive"
	"sigrun/internal/tools/backup/restore"
	"sigrun/internal/tools/shared/report"
)

// Verify loads the data of a restore to the latest point into scratch servers, one shard after the other. The point
// must not be a time or a position.
func (s Selection) Verify(ctx context.Context, point Point) error {
	if s.ID != "" {
		point.Latest = true // the segments after that backup are checked too
	}
	p, err := s.plan(ctx, Request{Point: point})
	if err != nil {
		return err
	}
	source, proof := p.source(ctx), "loads"
	keys, err := s.Loader().Verify(ctx, source)
	if err != nil {
		return err
	}
	if gap := p.checkReachesEnd(); gap != nil { // only with --id, which says nothing about later histories
		s.Out.Note("Note: %v.", gap)
	}
	if p.needsReplay() {
		proof = "replays its segments and ends with"
	}
	s.Out.Say("%s is good: the checksums match, and Sigrun %s %s in all databases and %s.",
		p.parts[0].Base.ID, proof, report.Keys(keys), source.Coverage())
	return nil
}

// VerifyAll loads each finished backup, and replays its segments up to the next base. Then it calls Verify for each
// source. It returns all failures.
func (s Selection) VerifyAll(ctx context.Context, point Point) error {
	found, err := s.finished(ctx)
	if err != nil {
		return err
	}
	histories, failures := s.histories(ctx, found)
	for _, b := range archive.Named(found, "") {
		failures = errors.Join(failures, restore.Explain(b, b.Problem))
	}
	for _, h := range histories {
		for _, b := range h.backups {
			if ctx.Err() != nil {
				return context.Cause(ctx)
			}
			failures = errors.Join(failures, s.verifyBackup(ctx, h, b))
		}
		source := s
		source.Name = h.name
		failures = errors.Join(failures, source.Verify(ctx, point))
	}
	if failures == nil {
		s.Out.Say("All backups in %s are good (%d), and the latest point has all databases and all slots.",
			s.Store, len(found))
	}
	return failures
}

func (s Selection) verifyBackup(ctx context.Context, h history, b *archive.Backup) (failures error) {
	if b.Problem != nil {
		return restore.Explain(b, b.Problem)
	}
	if err := b.CheckCoverage(); err != nil && !b.IsPartial() {
		return fmt.Errorf("%s is incomplete: %w", b.ID, err)
	}
	for _, base := range b.Alone() {
		p, gap := h.untilNextBase(archive.Extend(base, h.periods))
		state, err := p.ReadState(ctx)
		if err == nil {
			_, err = s.Loader().Verify(ctx, restore.Source{Parts: []*archive.Part{&state.Part}})
		}
		failures = errors.Join(failures, gap, err)
	}
	if failures == nil {
		s.Out.Say("%s is good.", b.ID)
	}
	return failures
}

// untilNextBase shortens a period to the next base in its stream. The error says that a segment is missing before.
func (h history) untilNextBase(p archive.Period) (archive.Period, error) {
	periods := h.of(p.ShardNumber())
	next := slices.IndexFunc(periods, func(other archive.Period) bool { return other.Base == p.Base }) + 1
	if next < len(periods) {
		if part, ok := p.Before(periods[next].Start); ok {
			return part, nil
		}
	}
	if p.IsCutShort() {
		return p, fmt.Errorf("a segment is missing after %v, so %s cannot be replayed any further", p.End, p.Base.ID)
	}
	return p, nil
}
