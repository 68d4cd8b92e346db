package migrate

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"sigrun/internal/base/clock"
	"sigrun/internal/tools/migrate/remote"
	"sigrun/internal/tools/migrate/verify"
)

const (
	maxPasses = 4
	dumpBatch = 32 // whole values in memory at a time
)

// scanner moves data key by key. It compares the servers and copies what differs, pass after
// pass. Keyspace events only keep the copy fresh: they can be lost, and some writes have none.
// The proof is a pass that finds nothing to copy after writes have stopped.
type scanner struct {
	*job
	events *remote.Conn // nil without a subscription
	bytes  int64        // copied so far

	rules ruleCopier

	// doubted holds the keys that were copied although only their details differed. It is nil
	// until writes have stopped.
	doubted map[dbKey]verify.Mismatch
}

type dbKey struct {
	db  int
	key string
}

func newScanner(j *job) *scanner {
	return &scanner{job: j, rules: ruleCopier{Pair: j.Pair, series: map[int]map[string]bool{}}}
}

func (s *scanner) copy(ctx context.Context) error {
	if err := s.subscribe(ctx); err != nil {
		return err
	}
	_, err := s.converge(ctx, Copying, 2)
	if err == nil && s.rules.lastRefusal != nil {
		s.say(Copying, "warning: %v", s.rules.lastRefusal)
	}
	return err
}

func (s *scanner) cutOver(ctx context.Context) error {
	s.doubted, s.rules.lastRefusal = map[dbKey]verify.Mismatch{}, nil
	return s.fenced(ctx, func() error {
		equal, err := s.converge(ctx, CuttingOver, maxPasses)
		if err == nil && !equal {
			cause := cmp.Or(s.rules.lastRefusal, errors.New("a client still writes, or the target evicts keys"))
			return fmt.Errorf("%w after %d passes: %v", ErrDifferent, maxPasses, cause)
		}
		return err
	})
}

func (s *scanner) unsubscribe() {
	if s.events != nil {
		s.events.Close()
	}
}

// converge makes passes until one has nothing to copy.
func (s *scanner) converge(ctx context.Context, step Step, passes int) (equal bool, err error) {
	for i := 0; i < passes && !equal && err == nil; i++ {
		if _, err = s.followEvents(ctx); err == nil {
			equal, err = s.pass(ctx, step)
		}
	}
	return equal, err
}

// pass copies the definitions first, so that the target indexes the keys as they arrive. It checks
// them again at the end: a temporary index may have expired there, and taken its documents along.
func (s *scanner) pass(ctx context.Context, step Step) (equal bool, err error) {
	gaps := verify.Gaps{}
	if _, err := s.copyDefinitions(ctx, step, gaps); err != nil {
		return false, err
	}
	if equal, err = s.copyAllKeys(ctx, step, gaps); err != nil {
		return false, err
	}
	if err := s.rules.copyRules(ctx); err != nil {
		return false, err
	}
	changed, err := s.copyDefinitions(ctx, step, gaps)
	return equal && changed == 0, err
}

// copyDefinitions returns how many indexes and dictionaries it has changed. It also judges gaps.
func (s *scanner) copyDefinitions(ctx context.Context, step Step, gaps verify.Gaps) (changed int, err error) {
	if err := s.copyFunctions(ctx, gaps); err != nil {
		return 0, err
	}
	c, err := s.CompareSearch(ctx)
	if err != nil {
		return 0, err
	}
	if changed, err = c.Copy(ctx, s.Target); err != nil {
		return 0, err
	}
	if changed > 0 {
		s.say(step, "Copied %d search indexes and dictionaries.", changed)
	}
	maps.Copy(gaps, c.Gaps)
	return changed, s.judgeGaps(step, gaps)
}

func (s *scanner) copyAllKeys(ctx context.Context, step Step, gaps verify.Gaps) (equal bool, err error) {
	info, err := s.Source.Info(ctx, "keyspace")
	if err != nil {
		return false, err
	}
	var seen, due int64
	var copied, written int
	total, show := info.Keys(), s.meter(step)
	err = s.Walk(ctx, 0, func(db int, keys []string) error {
		differing, err := s.worthCopying(ctx, db, keys, gaps)
		if err != nil {
			return err
		}
		if err := s.copyKeys(ctx, db, differing); err != nil {
			return err
		}
		n := 0
		if began := clock.Real.Mono(); began >= due {
			n, err = s.followEvents(ctx)
			now := clock.Real.Mono()
			due = now + (now - began) // events get at most half of the time
		}
		seen, copied, written = seen+int64(len(keys)), copied+len(differing), written+n
		show(Progress{Keys: seen, TotalKeys: max(seen, total), Bytes: s.bytes}, seen, total)
		return err
	})
	if err != nil {
		return false, err
	}
	n, err := s.followEvents(ctx)
	written += n
	s.say(step, "Compared %d keys, copied %d, and followed %d writes.", seen, copied, written)
	return copied+written == 0, err
}

// worthCopying returns the keys that differ. Details that a copy has not made equal are a gap.
func (s *scanner) worthCopying(ctx context.Context, db int, keys []string, gaps verify.Gaps) ([]string, error) {
	found, err := s.Read(ctx, keys)
	if err == nil { // keys and fields expire in the middle of a read, even after writes have stopped
		found, err = s.Read(ctx, found.Keys())
	}
	for key, m := range found {
		if m.Reason() != "" {
			continue
		}
		before, tried := s.doubted[dbKey{db, key}]
		if !verify.Comparable(m.Kind()) || tried && before.SameSource(m) {
			m.AddTo(gaps)
			delete(found, key)
		} else if s.doubted != nil {
			s.doubted[dbKey{db, key}] = m
		}
	}
	return found.Keys(), err
}

func (s *scanner) copyFunctions(ctx context.Context, gaps verify.Gaps) error {
	wanted, err := s.Source.Libraries(ctx)
	present, failed := s.Target.Libraries(ctx)
	if err = cmp.Or(err, failed); err == nil && !maps.Equal(wanted, present) {
		err = s.loadFunctions(ctx, wanted)
	}
	if remote.Refused(err) {
		gaps.AddFunctions(err)
		return nil
	}
	return err
}

func (s *scanner) loadFunctions(ctx context.Context, wanted map[string]string) error {
	commands := []remote.Command{{"FUNCTION", "FLUSH"}}
	for _, code := range wanted {
		commands = append(commands, remote.Command{"FUNCTION", "LOAD", code})
	}
	_, err := s.Target.All(ctx, commands...)
	return err
}

// copyKeys overwrites keys on the target, and deletes those that the source does not have.
func (s *scanner) copyKeys(ctx context.Context, db int, keys []string) error {
	if err := s.Select(ctx, db); err != nil {
		return err
	}
	for batch := range slices.Chunk(keys, dumpBatch) {
		batch, err := s.sortOut(ctx, db, batch)
		if err != nil {
			return err
		}
		// In this order, a key that expires in between is not copied without its expiry.
		times, _, err := s.Source.Expiries(ctx, batch)
		if err != nil {
			return err
		}
		payloads, err := s.Source.All(ctx, remote.ForKeys("DUMP", batch)...)
		if err != nil {
			return err
		}
		if err := s.Target.LiftLimits(ctx); err != nil {
			return err
		}
		commands := remote.ForKeys("UNLINK", batch)
		for i, payload := range payloads {
			if !payload.Nil {
				commands[i] = remote.Command{"RESTORE", batch[i], strconv.FormatInt(max(times[i], 0), 10), payload.Text, "REPLACE", "ABSTTL"}
				s.bytes += int64(len(payload.Text))
			}
		}
		if _, err = s.Target.All(ctx, commands...); remote.Refused(err, "payload version") {
			return fmt.Errorf("%w (if the source is Sigrun, set its rdb-version to one that the target reads)", err)
		} else if err != nil {
			return err
		}
	}
	return nil
}

// sortOut returns the keys without those of unknown types, and notes the series among them.
func (s *scanner) sortOut(ctx context.Context, db int, keys []string) (known []string, err error) {
	kinds, err := s.Source.All(ctx, remote.ForKeys("TYPE", keys)...)
	for i, kind := range kinds {
		if verify.Comparable(kind.Text) {
			known = append(known, keys[i])
		}
		if kind.Text == verify.SeriesType {
			s.rules.overwritten(db, keys[i])
		}
	}
	return known, err
}

const eventPrefix = "__keyevent@"

// subscribe turns keyspace events on if they are off. Any other choice belongs to an
// application. Where CONFIG is forbidden the provider may have turned them on.
func (s *scanner) subscribe(ctx context.Context) error {
	const name = "notify-keyspace-events"
	classes, err := s.Source.Do(ctx, "CONFIG", "GET", name)
	if err == nil && classes.At(1).Text == "" {
		err = s.sourceSettings.set(ctx, setting{name, "AE"}) // as CONFIG GET spells it
	}
	if err != nil && !remote.Refused(err) {
		return err
	}
	s.events = &remote.Conn{Endpoint: s.Source.Endpoint, Timeout: s.Source.Timeout}
	if _, err := s.events.Do(ctx, "PSUBSCRIBE", eventPrefix+"*"); err != nil {
		return s.dropEvents(ctx, err)
	}
	return nil
}

func (s *scanner) dropEvents(ctx context.Context, reason error) error {
	s.events.Close()
	s.events = nil
	if ctx.Err() == nil {
		s.say(Copying, "Going on without keyspace events (%v).", reason)
	}
	return context.Cause(ctx)
}

// maxEvents is the longest backlog of events that is worth following. Beyond it, clients write
// faster than we copy.
const maxEvents = 50_000

// followEvents copies the keys that events have named so far, and counts the clients' writes.
func (s *scanner) followEvents(ctx context.Context) (writes int, err error) {
	if s.events == nil {
		return 0, nil
	}
	messages, err := s.events.Until(ctx, func(r remote.Reply) bool { return r.At(0).Text != "pmessage" }, remote.Command{"PING"})
	if len(messages) > maxEvents {
		err = errors.New("there are too many")
	}
	if err != nil {
		return len(messages), s.dropEvents(ctx, err)
	}
	changed := map[int][]string{}
	for _, m := range messages {
		number, event, _ := strings.Cut(strings.TrimPrefix(m.At(2).Text, eventPrefix), "__:")
		// The target expires keys by itself, and our own reads cause misses.
		if db, err := strconv.Atoi(number); err == nil && event != "expired" && event != "hexpired" && event != "keymiss" {
			changed[db] = append(changed[db], m.At(3).Text)
			writes++
		}
	}
	for db, keys := range changed {
		slices.Sort(keys)
		if err := s.copyKeys(ctx, db, slices.Compact(keys)); err != nil {
			return 0, err
		}
	}
	return writes, nil
}

func (s *scanner) keepUp(ctx context.Context) error {
	if _, _, err := s.Info(ctx, "keyspace"); err != nil { // or the servers may close idle connections
		return err
	}
	_, err := s.followEvents(ctx)
	return err
}
