package server

import (
	"bytes"
	"errors"
	"fmt"
	"strconv"

	"sigrun/internal/base/num"
	"sigrun/internal/config"
	"sigrun/internal/sys/logs"
	"sigrun/internal/sys/vfs"
)

// oomScore applies oom-score-adj, which tells Linux how readily to kill this process when memory is short.
type oomScore struct {
	*Options
	replica bool
	ours    bool // the server has overridden the process's score
	base    int  // the original score, before the override
}

const oomScoreFile = "/proc/self/oom_score_adj"

// maxOOMScore is the largest absolute value that the kernel accepts for oom_score_adj.
const maxOOMScore = 1000

var errOOMScore = errors.New("Failed to set current oom_score_adj. Check server logs.")

// roleChanged applies the OOM score for the new replication role. The caller has locked all partitions, as CONFIG SET
// does when it calls apply.
func (o *oomScore) roleChanged(replica bool) {
	o.replica = replica
	if o.OwnProcess {
		_ = o.apply() // apply logs its error, and the role changes anyway
	}
}

// apply applies the settings. Turning them off restores the original score.
func (o *oomScore) apply() error {
	mode := o.Config.Int(config.OOMScoreAdj)
	if mode == config.OOMScoreNo && !o.ours {
		return nil
	}
	if !o.ours {
		b, err := vfs.ReadFile(vfs.OS(""), oomScoreFile)
		base, ok := num.ParseInt(bytes.TrimSpace(b))
		if err == nil && !ok {
			err = fmt.Errorf("%s says %q", oomScoreFile, b)
		}
		if err != nil {
			o.Logf(logs.Warning, "Unable to read oom_score_adj: %s", vfs.Reason(err))
			return errOOMScore
		}
		o.base = int(base)
	}
	score := o.Config.OOMScores()[0]
	if o.replica {
		score = o.Config.OOMScores()[1]
	}
	switch mode {
	case config.OOMScoreNo:
		score = o.base
	case config.OOMScoreRelative:
		score += o.base
	}
	if err := writeOOMScore(min(max(score, -maxOOMScore), maxOOMScore)); err != nil {
		o.Logf(logs.Warning, "Unable to write oom_score_adj: %s", vfs.Reason(err))
		return errOOMScore
	}
	o.ours = mode != config.OOMScoreNo
	return nil
}

func writeOOMScore(score int) error {
	f, err := vfs.OS("").OpenFile(oomScoreFile, vfs.Write, 0)
	if err != nil {
		return err
	}
	_, err = f.Write(strconv.AppendInt(nil, int64(score), 10))
	return errors.Join(err, f.Close())
}
