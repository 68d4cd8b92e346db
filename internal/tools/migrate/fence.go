package migrate

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"strconv"
	"time"

	"sigrun/internal/base/clock"
	"sigrun/internal/net/client"
	"sigrun/internal/tools/shared/deployment"
	"sigrun/internal/tools/shared/remote"
	"sigrun/internal/tools/shared/settings"
	"sigrun/internal/tools/shared/verify"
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
	// hadNoLag is added to a state if lagSetting was 0, which would disable the fence.
	hadNoLag   = 4 * settings.FenceStep
	lagSetting = "min-replicas-max-lag"
)

// fenceIn returns the state in a value of fenceSetting.
func fenceIn(value client.Reply) int64 { return value.Int()%hadNoLag - value.Int()%settings.FenceStep }

func (s *serverFacts) fenceState() int64 { return fenceIn(s.settings.Field(fenceSetting)) }

// howToOpen returns the command that lifts a server's fence.
func (s *serverFacts) howToOpen() string {
	text := fmt.Sprintf("CONFIG SET %s %d", fenceSetting, s.settings.Field(fenceSetting).Int()%settings.FenceStep)
	if s.info["config_file"] != "" {
		text += " and CONFIG REWRITE"
	}
	return text
}

// canFence reports whether the cutover can stop the writes to the source. Other applications may have to go on writing
// there.
func (j *job) canFence() bool {
	return j.takesWholeSource() && !j.source.any(func(s *serverFacts) bool { return !s.canFence() })
}

// stopsWrites reports whether the source refuses writes after the cutover.
func (j *job) stopsWrites() bool { return j.swaps || j.canFence() }

// setFence gives some servers of the side a state. There is no state file: a later run must not lift a fence by itself,
// because the target could have taken over.
func (s *side) setFence(ctx context.Context, servers []client.Endpoint, state int64, gaps verify.Gaps) error {
	return s.visit(ctx, servers, gaps, func(conn *remote.Conn) error {
		now, err := doWithRetry(ctx, conn, "CONFIG", "GET", lagSetting, fenceSetting)
		if err != nil {
			return err
		}
		was, lag := now.Field(fenceSetting).Int(), now.Field(lagSetting).Text
		value := state + was%settings.FenceStep
		switch hasNoLag := lag == "0" || was >= hadNoLag; {
		case hasNoLag && state == fenceOpen:
			lag = "0"
		case hasNoLag:
			value, lag = value+hadNoLag, "10"
		}
		// Not interruptible, or it could arrive after the command that undoes it.
		_, err = doWithRetry(ctx, conn, "CONFIG", "SET", fenceSetting, strconv.FormatInt(value, 10), lagSetting, lag)
		return err
	})
}

// closeAgain restores the fence of a target that the run has reopened, even if ctx has ended.
func (j *job) closeAgain(ctx context.Context) error {
	if !j.hasReopened {
		return nil
	}
	return j.target.setFence(context.WithoutCancel(ctx), j.target.endpoints(), fenceClosed, verify.Gaps{})
}

// fenced calls complete while the source refuses writes. If that fails, writes resume.
func (j *job) fenced(ctx context.Context, complete func() error) error {
	err := j.completeBehindFence(ctx, complete)
	if err == nil {
		return nil
	}
	ctx, s, gaps := context.WithoutCancel(ctx), j.source, verify.Gaps{}
	failure := s.setFence(ctx, s.endpoints(), fenceOpen, gaps)
	if failure != nil && s.awaitPrimaries(ctx) == nil { // the next primary has the fence too
		failure = s.setFence(ctx, s.endpoints(), fenceOpen, gaps)
	}
	if len(gaps) > 0 {
		j.out(CuttingOver).Warn("A replica may have kept the fence. Send it %s.", s.primaries[0].howToOpen())
	}
	if failure != nil {
		return fmt.Errorf("%v\nThe source may still refuse writes (%v). Send each of its servers %s",
			err, failure, s.primaries[0].howToOpen())
	}
	return err
}

func (j *job) completeBehindFence(ctx context.Context, complete func() error) error {
	// The standbys come first, so that a failover cannot open a fence that is being raised.
	s, gaps := j.source, j.source.lostStandbys()
	err := s.setFence(ctx, s.found.Standbys, fenceClosing, gaps)
	if err := cmp.Or(err, j.reportGaps(CuttingOver, gaps)); err != nil {
		return err
	}
	began := clock.Real.Mono()
	if err := s.setFence(ctx, s.leaders(), fenceClosing, gaps); err != nil {
		return err
	}
	j.say(CuttingOver, "The source now refuses writes.")
	if err := complete(); err != nil {
		return err
	}
	err = deployment.Each(ctx, s.primaries, func(ctx context.Context, _ int, p *server) error {
		value, err := p.Do(ctx, "CONFIG", "GET", fenceSetting)
		if err == nil && fenceIn(value.At(1)) != fenceClosing {
			return fmt.Errorf("somebody changed %s on %s during the cutover", fenceSetting, p.Addr)
		}
		return err
	})
	if err != nil {
		return fmt.Errorf("%w; the target may lack writes", err)
	}
	took := clock.Real.Mono().Sub(began).Round(time.Millisecond / 10)
	j.say(CuttingOver, "The target had the last write after %v.", took)
	return nil
}

// foreseeableGaps returns what the facts already show about writes to the source after the cutover.
func (j *job) foreseeableGaps() verify.Gaps {
	if !j.stopsWrites() {
		return verify.Gaps{}
	}
	gaps := j.source.lostStandbys()
	if j.source.any((*serverFacts).lacksConfigFile) {
		j.source.addRestartGap(gaps, "it has no config file")
	}
	if j.swaps && j.source.primaries[0].setting("replica-read-only") == "no" {
		gaps["writable"] = "The source would take writes as a replica too. Send it CONFIG SET replica-read-only yes."
	}
	return gaps
}

// cutOver says what the cutover does to the source. If that will not follow the target, somebody has to stop the writes
// to it.
func (c *checker) cutOver() {
	c.swaps = c.Method == byReplication
	if c.options.Confirm != nil {
		maps.Copy(c.gaps, c.foreseeableGaps())
	}
	if c.limitsTarget() {
		c.warn("So that the data stays small enough for a rollback, the target will neither compress nor offload it, " +
			"and gets at most the source's maxmemory. --no-way-back does without.")
	}
	if c.swaps {
		if c.source.any((*serverFacts).beforeRedis7) {
			c.warn("The source is too old to follow every change to consumer groups after the cutover. " +
				"Its log will show errors.")
		}
		return
	}

	c.warn("The source will not receive the writes that follow the cutover, so a rollback copies all data back.")
	if c.canFence() {
		c.warn("To stop the writes to the source for good, the cutover raises %s on each of its servers, "+
			"and saves that, with CONFIG REWRITE where there is a config file.", fenceSetting)
	}
	if c.target.any(hidesStatistics) {
		c.warn("The target has no statistics, so writes must stop for a whole comparison of the data.")
		if !c.options.Selection.IsAll() {
			c.gaps["evictions"] = "The target does not say whether the copy makes it evict other keys."
		}
	}
	if c.canFence() || c.options.WritersStopped {
		return
	}
	const cannotFence = "This tool cannot stop writes to %s. " +
		"Pass --writers-stopped, and stop them yourself before you confirm the cutover."
	what := "the source"
	if !c.takesWholeSource() {
		what = "only the selected keys"
	}
	if c.options.Confirm == nil { // this run ends before the cutover
		c.warn(cannotFence, what)
	} else {
		c.refuse(cannotFence, what)
	}
}
