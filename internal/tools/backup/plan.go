package backup

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	"sigrun/internal/base/hashslot"
	"sigrun/internal/tools/backup/archive"
	"sigrun/internal/tools/backup/restore"
	"sigrun/internal/tools/shared/deployment"
	"sigrun/internal/tools/shared/report"
	"sigrun/internal/tools/shared/settings"
)

// Request is what a restore has to cover. The zero value is all slots at the latest point.
type Request struct {
	Point
	Slots *hashslot.SlotSet // nil for all
	Shard int               // if nonzero, restore this shard's slots instead of Slots
}

// plan says where each requested slot comes from.
type plan struct {
	Request
	isDefault  bool                  // the user has left the choice of the point to the tool
	heads      map[int]*archive.Head // by shard number; only if isDefault
	history    history               // with --id, only what follows from that backup
	allStreams []*archive.Stream
	backups    []*archive.Backup     // finished backups, even with an unreadable manifest
	states     []*archive.ShardState // in the order of preference
	parts      []*archive.Part       // each requested slot is in exactly one part
	setup      *settings.Record
}

// Open returns the requested data, or fails if the store lacks any of it.
func (s Selection) Open(ctx context.Context, r Request) (restore.Source, error) {
	p, err := s.plan(ctx, r)
	if err == nil && s.ID != "" && r.Latest {
		err = p.checkReachesEnd()
	}
	if err != nil {
		return restore.Source{}, fmt.Errorf("%w\nNothing has changed.", err)
	}
	return p.source(ctx), nil
}

func (s Selection) plan(ctx context.Context, r Request) (p *plan, err error) {
	p = &plan{Request: r, isDefault: s.ID == "" && !r.isPast() && !r.Latest, heads: map[int]*archive.Head{}}
	if p.backups, err = s.finished(ctx); err != nil {
		return nil, err
	}
	if err := p.readHeads(ctx, s.Store); err != nil {
		return nil, err
	}
	if p.history, err = s.history(ctx, p.backups, r.isPast()); err != nil {
		return nil, err
	}
	p.allStreams = p.history.streams
	chosen := s.chosen(p.backups)
	if chosen != nil {
		p.history = p.history.from(chosen)
	}

	var periods []archive.Period
	var gaps error
	switch {
	case r.isPast():
		periods, err = p.history.find(ctx, r.Point)
	case chosen != nil && !r.Latest:
		periods = chosen.Alone()
		if len(p.history.periods) > 0 {
			s.Out.Note("The archive has writes that follow %s; add --until latest to include them.", chosen.ID)
		}
	default:
		periods, gaps = p.history.latest()
		if chosen == nil {
			err = p.checkNewestBackup(periods)
		}
	}
	if err == nil {
		err = p.divide(ctx, periods, gaps)
	}
	if err == nil && p.isDefault {
		err = errors.Join(p.checkEnds(), p.checkHistory(ctx))
	}
	if err == nil && p.parts[0].Base.Setup != nil {
		p.setup, err = p.parts[0].Base.ReadSetup()
	}
	return p, err
}

// readHeads must precede the listing of the segments, or a running archiver would be ahead of that list.
func (p *plan) readHeads(ctx context.Context, store archive.Store) (err error) {
	for _, b := range p.backups {
		for i := range b.Shards {
			if _, isRead := p.heads[b.Number(i)]; p.isDefault && !isRead && err == nil {
				p.heads[b.Number(i)], err = store.ReadHead(ctx, b.Name, b.Number(i))
			}
		}
	}
	return err
}

// divide fills in p.states and p.parts, and fails if a requested slot is missing. gaps says why some shards have no
// period, and is included in that error. Damage is an error even if no slot is missing, unless the user has selected
// slots.
func (p *plan) divide(ctx context.Context, periods []archive.Period, gaps error) error {
	var named, others []*archive.ShardState
	for i, period := range periods {
		switch state, err := period.ReadState(ctx); {
		case errors.Is(err, archive.ErrDamaged):
			gaps = errors.Join(gaps, err)
		case err != nil:
			return err
		case i < len(p.Before):
			named = append(named, state)
		default:
			others = append(others, state)
		}
	}
	// Of two copies of a slot, the newer one is better, unless it has inherited the mistake that --before names.
	slices.SortStableFunc(named, func(a, b *archive.ShardState) int { return cmp.Compare(a.Time, b.Time) })
	slices.SortStableFunc(others, func(a, b *archive.ShardState) int { return cmp.Compare(b.Time, a.Time) })
	p.states = slices.Concat(named, others)

	if p.Shard != 0 {
		i := slices.IndexFunc(p.states, func(s *archive.ShardState) bool { return s.ShardNumber() == p.Shard })
		if i < 0 || p.states[i].Slots.Empty() {
			return p.incomplete(gaps, fmt.Errorf("the store has no shard %d with slots at that point", p.Shard))
		}
		p.Slots = &p.states[i].Slots
	}
	var missing *hashslot.SlotSet
	p.parts, missing = archive.Divide(p.states, cmp.Or(p.Slots, hashslot.All()))
	if !missing.Empty() {
		return p.incomplete(gaps, p.describeMissing(missing))
	}
	if p.Slots == nil && errors.Is(gaps, archive.ErrDamaged) {
		return p.incomplete(gaps)
	}
	return nil
}

func (p *plan) describeMissing(missing *hashslot.SlotSet) error {
	err := fmt.Errorf("the store has a gap there for %s", deployment.DescribeSlots(missing))
	if last := archive.LastKnown(p.states, missing); last != 0 {
		err = fmt.Errorf("%w; their former shards have them with --until %s", err, report.Time(last))
	}
	if available := cmp.Or(p.Slots, hashslot.All()).Without(missing); !available.Empty() {
		return fmt.Errorf("%w; to restore the others, pass --slots '%s'", err, available.Text())
	}
	return err
}

func (p *plan) incomplete(causes ...error) error {
	err := fmt.Errorf("cannot restore to %v: %w", p.Point, errors.Join(causes...))
	if len(p.history.streams) > 0 {
		return fmt.Errorf("%w\n%s", err, p.history.summary())
	}
	return err
}

// needsReplay is false if all parts are plain shards of one backup.
func (p *plan) needsReplay() bool {
	return slices.ContainsFunc(p.parts, func(part *archive.Part) bool {
		return len(part.Segments) > 0 || part.Base != p.parts[0].Base
	})
}

// source describes the result.
func (p *plan) source(ctx context.Context) restore.Source {
	byTime := func(a, b *archive.Part) int { return cmp.Compare(a.Time, b.Time) }
	first, last := slices.MinFunc(p.parts, byTime), slices.MaxFunc(p.parts, byTime)
	s := restore.Source{Name: p.parts[0].Base.ID, Parts: p.parts, Selected: p.Slots, Options: p.options()}
	s.AsOf, s.Setup = report.Time(first.Time), p.setup
	if p.needsReplay() {
		s.Name = "the archive"
	}
	if p.needsReplay() && first.Time != last.Time {
		s.AsOf += fmt.Sprintf(" (shard %d) to %s (shard %d)", first.Owner, report.Time(last.Time), last.Owner)
	}
	hadKeys := func(part *archive.Part) bool { return len(part.Segments) > 0 && !part.IsEmpty(ctx) }
	if p.isDefault && p.Slots == nil && slices.ContainsFunc(p.parts, hadKeys) { // it must not repeat a FLUSHALL
		s.IfEmpty = errors.New(`the archive ends without any keys; to undo a mistake, find it with "backup log" ` +
			"and pass --before, or else pass --until latest")
	}
	return s
}

// options returns the options that select the plan's point, whatever the store gets later.
func (p *plan) options() string {
	switch {
	case p.isPast():
		return p.Point.options()
	case !p.needsReplay():
		return "--id " + p.parts[0].Base.ID
	}
	var periods []archive.Period
	for _, state := range p.states {
		periods = append(periods, state.Period)
	}
	return endsOf(periods).options()
}
