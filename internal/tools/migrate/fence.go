package migrate

import (
	"context"
	"fmt"
	"slices"
	"strconv"
	"time"

	"sigrun/internal/base/clock"
	"sigrun/internal/tools/shared/remote"
	"sigrun/internal/tools/shared/settings"
)

// A source that cannot become a replica is fenced instead: it refuses writes because it wants more replicas than
// anybody has. Unlike a pause, that cannot run out at the wrong moment. The setting holds the state of the fence plus
// the user's own value, so a later run needs no file to know both.
const fenceSetting = "min-replicas-to-write"

// The states of a fence.
const (
	fenceOpen    = 0
	fenceClosing = settings.FenceStep     // a cutover has begun
	fenceClosed  = 2 * settings.FenceStep // the target has taken over
)

// parseFence splits a value of fenceSetting.
func parseFence(text string) (state, own int64) {
	n, _ := strconv.ParseInt(text, 10, 64)
	return n - n%settings.FenceStep, n % settings.FenceStep
}

func (s *serverFacts) fenceState() int64 {
	state, _ := parseFence(s.setting(fenceSetting))
	return state
}

// howToOpen returns the command that lifts a server's fence.
func (s *serverFacts) howToOpen() string {
	_, own := parseFence(s.setting(fenceSetting))
	return fmt.Sprintf("CONFIG SET %s %d", fenceSetting, own)
}

// canFence reports whether the cutover can stop the writes to the source. With a selection, other applications go on
// writing there.
func (j *job) canFence() bool {
	return j.options.Selection.IsAll() && !j.source.any(func(s *serverFacts) bool { return !s.canFence() })
}

// fence changes the fence of all servers of a side that could take writes. It has no state file: a later run must not
// lift a fence by itself, because the target could have taken over.
type fence struct{ standbys, primaries []*settingChanges }

// attach adds the servers of a side that answer, and connects to them. The caller must call close.
func (f *fence) attach(ctx context.Context, s *side) {
	for _, endpoint := range s.found.Standbys {
		conn := s.To(endpoint)
		if _, err := conn.Do(ctx, "PING"); err != nil {
			s.job.say(CuttingOver, "warning: Leaving %s alone on a replica of the %s: %v", fenceSetting, s.role, err)
			continue
		}
		f.standbys = append(f.standbys, newSettingChanges(conn, stateFile{}))
	}
	for _, p := range s.primaries {
		f.primaries = append(f.primaries, newSettingChanges(p.Conn, stateFile{}))
	}
}

func (f *fence) all() []*settingChanges { return slices.Concat(f.standbys, f.primaries) }

func (f *fence) close() {
	for _, c := range f.all() {
		c.conn.Close()
	}
}

// raise begins a cutover. The standbys come first, so that a failover cannot open a fence that is being raised.
func (f *fence) raise(ctx context.Context) error {
	raiseOne := func(c *settingChanges) error { return setFence(ctx, c, fenceClosing) }
	if err := inParallel(f.standbys, raiseOne); err != nil {
		return err
	}
	return inParallel(f.primaries, raiseOne)
}

// set gives each server a state, even if others fail.
func (f *fence) set(ctx context.Context, state int64) error {
	return inParallel(f.all(), func(c *settingChanges) error { return setFence(ctx, c, state) })
}

func setFence(ctx context.Context, c *settingChanges, state int64) error {
	const lagSetting = "min-replicas-max-lag"
	replies, err := c.conn.DoAll(ctx,
		remote.Command{"CONFIG", "GET", lagSetting}, remote.Command{"CONFIG", "GET", fenceSetting})
	if err != nil {
		return err
	}
	if lag := replies[0].At(1).Text; lag == "0" && state != fenceOpen { // that would disable the fence
		if err := c.set(ctx, setting{lagSetting, "10"}); err != nil {
			return err
		}
	}
	_, own := parseFence(replies[1].At(1).Text)
	return c.set(ctx, setting{fenceSetting, strconv.FormatInt(state+own, 10)})
}

// restore undoes all changes, even if ctx has ended.
func (f *fence) restore(ctx context.Context) error {
	return inParallel(f.all(), func(c *settingChanges) error { return c.restore(ctx, nil) })
}

// checkRaised fails if a primary has lost its fence.
func (f *fence) checkRaised(ctx context.Context) error {
	return inParallel(f.primaries, func(c *settingChanges) error {
		r, err := c.conn.Do(ctx, "CONFIG", "GET", fenceSetting)
		if state, _ := parseFence(r.At(1).Text); err == nil && state != fenceClosing {
			return fmt.Errorf("somebody changed %s on %s during the cutover", fenceSetting, c.conn.Addr)
		}
		return err
	})
}

// fenced calls complete while the source refuses writes. If that fails, writes resume.
func (j *job) fenced(ctx context.Context, complete func() error) error {
	f := &fence{}
	defer f.close()
	f.attach(ctx, j.source)
	howToOpen := j.source.primaries[0].howToOpen()
	uninterrupted := context.WithoutCancel(ctx)
	if err := j.completeBehind(ctx, f, complete); err != nil {
		if f.restore(ctx) == nil {
			return err
		}
		if failure := j.openSource(uninterrupted); failure != nil {
			return fmt.Errorf("%v\nThe source may still refuse writes (%v). Send each of its servers %s",
				err, failure, howToOpen)
		}
		return err
	}
	// The target is in charge now, and the source refuses writes in either state.
	if err := f.set(uninterrupted, fenceClosed); err != nil {
		j.say(CuttingOver, "warning: The source may not remember that the cutover has finished: %v", err)
	}
	return nil
}

// openSource lifts the fence of the source, after a failover if it has lost a primary. A group's next leader has the
// fence too.
func (j *job) openSource(ctx context.Context) error {
	if err := j.source.awaitPrimaries(ctx); err != nil {
		return err
	}
	f := &fence{}
	defer f.close()
	f.attach(ctx, j.source)
	return f.set(ctx, fenceOpen)
}

func (j *job) completeBehind(ctx context.Context, f *fence, complete func() error) error {
	began := clock.Real.Mono()
	if err := f.raise(ctx); err != nil {
		return err
	}
	j.say(CuttingOver, "The source now refuses writes.")
	if err := complete(); err != nil {
		return err
	}
	if err := f.checkRaised(ctx); err != nil {
		return fmt.Errorf("%w; the target may lack writes", err)
	}
	took := clock.Real.Mono().Sub(began).Round(time.Millisecond / 10)
	j.say(CuttingOver, "The target had the last write after %v.", took)
	return nil
}

// cutOver says what the cutover does to the source. If that will not follow the target, somebody has to stop the writes
// to it.
func (c *checker) cutOver() {
	if c.limitsTarget() {
		c.warn("So that the data stays small enough for a rollback, the target will neither compress nor offload it, " +
			"and gets at most the source's maxmemory. --no-way-back does without.")
	}
	if c.Method == byReplication {
		if c.source.any((*serverFacts).beforeRedis7) {
			c.warn("The source is too old to follow every change to consumer groups after the cutover. " +
				"Its log will show errors.")
		}
		return
	}

	c.warn("The source will not receive the writes that follow the cutover. A rollback copies all data back.")
	if c.canFence() || c.options.WritersStopped {
		return
	}
	const cannotFence = "This tool cannot stop writes to %s. " +
		"Pass --writers-stopped, and stop them yourself before you confirm the cutover."
	what := "the source"
	if !c.options.Selection.IsAll() {
		what = "only the selected keys"
	}
	if c.options.Confirm == nil { // this run ends before the cutover
		c.warn(cannotFence, what)
	} else {
		c.refuse(cannotFence, what)
	}
}
