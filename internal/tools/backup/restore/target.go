package restore

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"

	"sigrun/internal/base/hashslot"
	"sigrun/internal/tools/shared/dataset"
	"sigrun/internal/tools/shared/definitions"
	"sigrun/internal/tools/shared/deployment"
	"sigrun/internal/tools/shared/remote"
	"sigrun/internal/tools/shared/report"
)

// target is one primary that takes data.
type target struct {
	*deployment.Primary
	search *definitions.Reader
	// gaps says by name what could not be copied. That fails a restore only at its end, so that the rest arrives.
	gaps map[string]string
	// keepsExisting protects the keys that clients write while a restore of missing keys is running.
	keepsExisting bool
	getsSetup     bool
}

func newTarget(s *deployment.Primary) *target {
	allowSnapshot := func() {} // Redis shows its aliases and dictionaries only in a snapshot
	search := &definitions.Reader{Conn: s.Conn, BeforeSnapshot: allowSnapshot}
	return &target{Primary: s, search: search, gaps: map[string]string{}}
}

// asTarget lets a scratch server take the keys of some slots.
func (s *scratch) asTarget(ctx context.Context, slots *hashslot.SlotSet) (*target, error) {
	info, err := s.Info(ctx, "default")
	return newTarget(&deployment.Primary{Conn: s.Conn, Info: info, Slots: slots}), err
}

func (t *target) checkWritable(ctx context.Context) error {
	switch {
	case t.Info.IsReplica():
		return fmt.Errorf("%s is a replica; restore into its primary", t.Addr)
	case t.Info.Int("shard_slots_to_move") > 0:
		return fmt.Errorf("the cluster of %s is moving slots; wait until QUORUM SHARD LIST shows none to move", t.Addr)
	case t.Info["evicted_keys"] == "" || t.Info["maxmemory"] == "":
		return fmt.Errorf("the INFO of %s lacks maxmemory or evicted_keys, so nothing would show that it keeps the "+
			"data; restore into a temporary server, and copy from there with sigrun migrate", t.Addr)
	}
	return t.CheckSlots(ctx)
}

// content names some data that the server has in the selected databases, or returns "" if there is none.
func (t *target) content(ctx context.Context, in dataset.Selection) (string, error) {
	info, err := t.Conn.Info(ctx, "keyspace")
	if keys := in.MaxKeys(info); err != nil || keys > 0 {
		return report.Keys(keys) + " " + in.String(), err
	}
	if in.OneDB {
		return "", nil
	}
	if libraries, err := t.Conn.Libraries(ctx); err != nil || len(libraries) > 0 {
		return "functions", err
	}
	if set, err := t.search.Read(ctx); err != nil || len(set.Objects) > 0 {
		return "search indexes or dictionaries", err
	}
	return "", nil
}

// flush deletes what content names, except for the definitions of search.
func (t *target) flush(ctx context.Context, in dataset.Selection) (err error) {
	if in.OneDB { // FLUSHDB would drop indexes, which do not come back with a single database
		return in.Scan(ctx, t.Conn, nil, 0, func(_ int, keys []string) error {
			_, err := t.DoAll(ctx, remote.ForKeys("UNLINK", keys)...)
			return err
		})
	}
	if _, err := t.Conn.Do(ctx, "FLUSHALL", "SYNC"); err != nil { // the new data needs the memory
		return err
	}
	if _, err := t.Conn.Do(ctx, "FUNCTION", "FLUSH"); err != nil && !remote.Unknown(err) {
		return err
	}
	t.Info, err = t.Conn.Info(ctx, "everything") // earlier evictions were not of our keys
	return err
}

// copyDefinitions copies the function libraries, and then calls copySearch.
func (t *target) copyDefinitions(ctx context.Context, source *scratch, dropOthers bool) error {
	libraries, err := source.Libraries(ctx)
	if err != nil {
		return err
	}
	for _, code := range libraries {
		if _, err := t.Conn.Do(ctx, "FUNCTION", "LOAD", "REPLACE", code); err != nil {
			return err
		}
	}
	return t.copySearch(ctx, source, dropOthers)
}

// copySearch copies the indexes and dictionaries. With dropOthers, it drops those that only the target has.
func (t *target) copySearch(ctx context.Context, source *scratch, dropOthers bool) error {
	reader := &definitions.Reader{Conn: source.Conn}
	wanted, err := reader.Read(ctx)
	if err != nil {
		return err
	}
	c, err := definitions.Compare(ctx, reader, t.search, func(name string) bool {
		_, isWanted := wanted.Objects[name]
		return !isWanted && !dropOthers
	})
	if err != nil {
		return err
	}
	_, err = c.Copy(ctx, t.Conn)
	if len(wanted.Objects)+len(wanted.Gaps) > 0 { // otherwise the user need not be allowed to search
		maps.Copy(t.gaps, c.Gaps)
	}
	return err
}

// copyKeys copies the keys in the target's slots, and tells count the size of each batch.
func (t *target) copyKeys(ctx context.Context, source *scratch, count func(int)) error {
	if !t.Slots.Overlaps(&source.part.Slots) {
		return nil
	}
	copier := dataset.New(dataset.Pair{Source: source.Conn, Target: t.Conn}, t.Info)
	copier.KeepsExisting = t.keepsExisting
	err := dataset.Scan(ctx, source.Conn, t.Slots, 0, func(db int, keys []string) error {
		count(len(keys))
		return copier.CopyKeys(ctx, db, keys)
	})
	if err != nil {
		return err
	}
	if copier.Skipped > 0 {
		t.gaps["types"] = "some keys have a type that can be restored only with --dir"
	}
	err = copier.Flush(ctx)
	if copier.RuleRefusal != nil {
		t.gaps["rules"] = copier.RuleRefusal.Error()
	}
	return err
}

// checkComplete fails if the target lacks anything, although it has accepted all keys.
func (t *target) checkComplete(ctx context.Context, keys dataset.Selection) error {
	info, err := t.Conn.Info(ctx, "everything")
	if evicted := keys.Evictions(t.Info, info); evicted > 0 {
		pool := keys.Pool(t.Conn.Addr, info)
		err = fmt.Errorf("%s has evicted %s; raise its %s", pool.Name, report.Keys(evicted), pool.Setting)
	}
	for _, gap := range slices.Sorted(maps.Values(t.gaps)) {
		err = errors.Join(err, errors.New(gap))
	}
	return err
}
