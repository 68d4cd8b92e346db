package migrate

import (
	"context"
	"fmt"

	"sigrun/internal/tools/shared/remote"
	"sigrun/internal/tools/shared/verify"
)

// A server that restarts gets its role and its fence from its config file. So the run saves them there, at times when
// no temporary setting is in effect. A group has its settings in its log.

// The names of gaps.
const (
	restartGap  = "restart"            // a restart would undo the cutover
	settingsGap = "temporary-settings" // the next run restores them
)

func (s *side) addRestartGap(gaps verify.Gaps, why any) {
	danger := map[string]string{"source": "take writes again", "target": "refuse writes"}[s.role]
	gaps[restartGap] = fmt.Sprintf("The %s cannot save its new role, so after a restart it may %s (%v).",
		s.role, danger, why)
}

func (s *serverFacts) lacksConfigFile() bool { return s.info["config_file"] == "" && !s.info.InGroup() }

// mayRestartAsReplica reports whether a config file or the command line may have made the server a replica.
func (s *serverFacts) mayRestartAsReplica() bool {
	calls := remote.Calls(s.info)
	return s.info.IsReplica() && (!s.lacksConfigFile() || calls["replicaof"]+calls["slaveof"]+calls["failover"] == 0)
}

// tryToSave finds a config file that cannot be written before the copy begins. Only writing it can show that.
func (j *job) tryToSave(ctx context.Context) error {
	if j.options.Confirm == nil {
		return nil
	}
	j.source.mustSave = j.stopsWrites()
	j.target.mustSave = j.target.any(isRetired) && !j.target.any((*serverFacts).lacksConfigFile)
	gaps := verify.Gaps{}
	for _, s := range j.sides() {
		if s.mustSave {
			s.settle(ctx, true, gaps)
		}
	}
	return j.reportGaps(Checking, gaps)
}

// settle restores the side's settings and saves its state, even if ctx has ended. With keepLogin, a replica keeps the
// login that this run has given it.
func (s *side) settle(ctx context.Context, keepLogin bool, gaps verify.Gaps) {
	for _, changes := range s.changes {
		if err := changes.finish(ctx, keepLogin); err != nil {
			gaps[settingsGap] = fmt.Sprintf("%s keeps temporary settings: %v.", changes.conn.Addr, err)
		}
	}
	s.save(context.WithoutCancel(ctx), gaps)
}

// save has each server rewrite its config file, if there is a reason to.
func (s *side) save(ctx context.Context, gaps verify.Gaps) {
	if !s.mustSave && !s.mayHaveSaved || s.primaries[0].info.InGroup() {
		return
	}
	err := s.visit(ctx, s.endpoints(), gaps, func(conn *remote.Conn) error {
		_, err := doWithRetry(ctx, conn, "CONFIG", "REWRITE")
		if remote.Refused(err) && !s.mustSave { // then nobody else has saved anything either
			return nil
		}
		return err
	})
	if err != nil {
		s.addRestartGap(gaps, err)
	}
}
