package archive

import (
	"context"
	"slices"
	"strings"

	"sigrun/internal/command"
	"sigrun/internal/net/client"
	"sigrun/internal/storage/rdb"
	"sigrun/internal/tools/shared/replstream"
)

// A server may restart empty or from an old file, or be replaced by a replica that lags. Later backups faithfully show
// that server, while only earlier ones have what it lost. Numbers of keys cannot tell, because clients go on writing.
// So each shard of a backup notes where its data has come from.

// Origin is what a server says about the history of its data. It is zero in the manifests of older releases.
type Origin struct {
	Run       string `json:"run"` // the ID of the process
	IsReplica bool   `json:"replica,omitempty"`
	// Branch is where the server's history has left an earlier one, in a restart or a failover.
	Branch replstream.Position `json:"branch,omitzero"`
	// BeganEmpty says that the process has loaded no data, from its files or from a primary.
	BeganEmpty bool        `json:"began_empty,omitempty"`
	Lineage    rdb.Lineage `json:"lineage,omitempty"` // only Sigrun has one
}

// OriginOf reads the origin from all sections of INFO, and adds the lineage of the snapshot.
func OriginOf(info client.Info, lineage rdb.Lineage) Origin {
	o := Origin{Run: info["run_id"], IsReplica: info.IsReplica(), Lineage: lineage}
	if id := info["master_replid2"]; strings.Trim(id, "0") != "" {
		o.Branch = replstream.Position{ID: id, Offset: info.Int("second_repl_offset") - 1}
	}
	// The counts of keys leave out an AOF's commands, but its base has a size only once it was loaded or rewritten.
	loaded := info.Int("rdb_last_load_keys_expired") + info.Int("aof_base_size")
	o.BeganEmpty = info["rdb_last_load_keys_loaded"] == "0" && loaded == 0 && o.Branch.ID == ""
	return o
}

// Cause is why a backup may lack data that the one before it has. Its text continues "the source".
type Cause string

const (
	unbroken    Cause = ""
	startedOver Cause = "started over"
	wentBack    Cause = "went back to an earlier state"
	emptied     Cause = "lost all its keys" // stands only until the shard has keys again
	// Valkey and Redis keep their history only while they have replicas. Without one, a clean restart looks like one
	// from an old file.
	unproven Cause = "restarted or failed over, and cannot show that it kept all data"
)

// Break is the end of a shard's history, which the next backup does not continue.
type Break struct {
	Ended Period
	Next  *Backup
	Cause Cause
	// Before has the last backup of all shards before the break, and the bases of single shards since then.
	Before []*Backup
	// IsStale marks a restart that may have been clean, and has more than one backup after it. Such restarts are too
	// common to fail every later restore, but their backups must stay.
	IsStale bool
}

// Unsettled returns the intact backups of one name, from the last one on that has accepted all earlier losses.
func Unsettled(backups []*Backup) (unsettled []*Backup) {
	for _, b := range backups {
		if b.AcceptsLoss {
			unsettled = nil
		}
		if b.Problem == nil {
			unsettled = append(unsettled, b)
		}
	}
	return unsettled
}

// Recent returns the newest intact backup of all shards, if there is one, and the bases of single shards since then.
func Recent(backups []*Backup) (recent []*Backup) {
	for _, b := range backups {
		switch {
		case b.Problem != nil:
		case b.IsPartial():
			recent = append(recent, b)
		default:
			recent = []*Backup{b}
		}
	}
	return recent
}

// Breaks returns the breaks that nobody has accepted, the oldest first. backups are those of one name, and periods
// those that begin with them.
func Breaks(ctx context.Context, backups []*Backup, periods []Period) (breaks []Break) {
	backups = Unsettled(backups)
	for i, b := range backups {
		for _, base := range b.Alone() {
			hasNoHeir := func(o *Backup) bool { return len(base.heirs(o)) == 0 }
			later := slices.DeleteFunc(slices.Clone(backups[i+1:]), hasNoHeir)
			if len(later) == 0 { // the backup is the newest, or the shard has left its cluster
				continue
			}
			ended := Extend(base, periods)
			if cause := ended.causeOfBreak(ctx, later, periods); cause != unbroken && !ended.IsEmpty(ctx) {
				before := Recent(backups[:slices.Index(backups, later[0])])
				breaks = append(breaks, Break{ended, later[0], cause, before, cause == unproven && len(later) > 1})
			}
		}
	}
	return breaks
}

// heirs returns the shards of a later backup that may have taken over from the period's shard. In a cluster of groups,
// a shard keeps its number. Elsewhere only the slots tell.
func (p Period) heirs(later *Backup) (heirs []Period) {
	for _, heir := range later.Alone() {
		isHeir := p.Snapshot().SlotSet().Overlaps(heir.Snapshot().SlotSet())
		if p.Snapshot().Number != 0 || heir.Snapshot().Number != 0 {
			isHeir = p.ShardNumber() == heir.ShardNumber()
		}
		if isHeir {
			heirs = append(heirs, heir)
		}
	}
	return heirs
}

// causeOfBreak judges the step to the first of the later backups, each of which has an heir of the period's shard.
func (p Period) causeOfBreak(ctx context.Context, later []*Backup, periods []Period) Cause {
	hasKeys := func(b *Backup) bool {
		return slices.ContainsFunc(p.heirs(b), func(heir Period) bool {
			return !heir.Snapshot().hasSlotsOf(p.Snapshot()) || !Extend(heir, periods).IsEmpty(ctx)
		})
	}
	cause := unproven
	for _, heir := range p.heirs(later[0]) {
		if other := p.compare(ctx, Extend(heir, periods)); other == unbroken || cause == unproven {
			cause = other
		}
	}
	switch {
	case cause == startedOver || cause == wentBack:
	case !slices.ContainsFunc(later, hasKeys):
		return emptied
	}
	return cause
}

// compare tells whether the history of next includes that of p.
func (p Period) compare(ctx context.Context, next Period) Cause {
	was, is := p.Snapshot(), next.Snapshot()
	branch := is.Origin.Branch
	_, holdsBranch := p.Before(branch)
	descends, isRelated := is.Origin.Lineage.Includes(was.Origin.Lineage)
	isSameRun := is.Origin.Run != "" && is.Origin.Run == was.Origin.Run
	switch {
	case p.Stream != nil && p.Stream == next.Stream:
		return unbroken
	case p.End.ID != "" && p.End.ID == is.Position.ID:
		// The members of a group keep its ID even on old copies of their disks. A replica may just lag.
		if is.Position.Offset < p.Start.Offset && !isSameRun && !is.Origin.IsReplica {
			return wentBack
		}
		return unbroken
	case branch.ID != "" && (branch.ID == p.End.ID || holdsBranch):
		if branch.Offset < p.Start.Offset || p.hasWritesFrom(ctx, branch.Offset) {
			return wentBack
		}
		return unbroken
	case len(was.Members) > 0 && len(is.Members) > 0: // a group has one ID for life
		return startedOver
	case isSameRun && !is.Origin.IsReplica && branch.ID == "": // a primary drops its ID when nobody follows it
		return unbroken
	case p.Stream != nil: // the files of an archived server name their position
		return startedOver
	case was.Origin.Run == "" || is.Origin.Run == "": // an older release has noted nothing to judge by
		return unbroken
	case is.Origin.BeganEmpty && is.hasSlotsOf(was):
		return startedOver
	case isRelated && !descends:
		return wentBack
	case descends:
		return unbroken
	}
	return unproven
}

// IsEmpty reports whether the period's base has no keys, and no writes follow it.
func (p Period) IsEmpty(ctx context.Context) bool {
	return p.Snapshot().Keys == 0 && !p.hasWritesFrom(ctx, p.Start.Offset)
}

// hasWritesFrom reports whether the period may change any data from an offset on. It may if it cannot be read.
func (p Period) hasWritesFrom(ctx context.Context, offset int64) bool {
	rest := slices.DeleteFunc(slices.Clone(p.Segments), func(s *Segment) bool { return s.End.Offset <= offset })
	return slices.ContainsFunc(rest, func(s *Segment) bool {
		_, err := s.Entries(ctx, func(e *replstream.Entry) error {
			isWrite := e.IsEffect && e.Record() == nil && !command.Is(e.Args[0], "publish")
			if isWrite && e.Position.Offset >= offset {
				return errFound
			}
			return nil
		})
		return err != nil
	})
}
