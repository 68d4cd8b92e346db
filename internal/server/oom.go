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

// oomScore is how willingly the system kills this process when memory is short, see
// oom-score-adj.
type oomScore struct {
	*Options
	replica bool
	ours    bool // the system goes by our setting
	base    int  // what it went by before
}

const oomScoreFile = "/proc/self/oom_score_adj"

// mostOOMScore is the range of the kernel's adjustment, either way.
const mostOOMScore = 1000

var errOOMScore = errors.New("Failed to set current oom_score_adj. Check server logs.")

// roleChanged is called with all shards locked, like apply after CONFIG SET.
func (o *oomScore) roleChanged(replica bool) {
	o.replica = replica
	if o.OwnProcess {
		_ = o.apply() // it logs the reason, and the role changes anyway
	}
}

// apply follows the settings. What was there before them comes back when they are off.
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
	if err := writeOOMScore(min(max(score, -mostOOMScore), mostOOMScore)); err != nil {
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
