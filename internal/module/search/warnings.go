package search

import (
	"cmp"
	"errors"
	"slices"
	"strings"

	"sigrun/internal/command"
	"sigrun/internal/memory/budget"
)

// Why a result is incomplete.
const (
	timedOut  = "Timeout limit was reached"
	truncated = "Max prefix expansions limit was reached"
	partial   = "Index contains partial data due to an indexing failure caused by insufficient memory"
)

// label adds the name of s, if it has one, to a warning.
func (s Subquery) label(warning string) string {
	if s.Name == "" {
		return warning
	}
	return warning + " (" + s.Name + ")"
}

// incomplete returns the reasons why the result lacks something.
func (v *View) incomplete() (reasons []string) {
	if v.timedOut() {
		reasons = append(reasons, timedOut)
	}
	for i, m := range v.matches {
		if m.Truncated && !v.timedOut() {
			reasons = append(reasons, v.request.subquery(i).label(truncated))
		}
	}
	if v.partial {
		reasons = append(reasons, partial)
	}
	return reasons
}

// Warnings returns what a reply should say about the work so far.
func (v *View) Warnings() (all []string) {
	all = slices.Clone(v.reported)
	for _, why := range v.incomplete() {
		if !slices.Contains(all, why) {
			all = append(all, why)
		}
	}
	for _, m := range v.matches {
		all = append(all, m.Warnings...)
	}
	return all
}

// finalError returns the error of a query that has ended with err, or nil if its reply stands. canWarn says that the
// reply has a place for warnings.
func (v *View) finalError(err error, canWarn bool) error {
	if errors.Is(v.Budget().Err(), budget.ErrMemory) {
		return v.Budget().Err()
	}
	reasons := v.incomplete()
	if len(reasons) > 0 {
		v.index.Usage.Incomplete.Add(1)
	}
	for _, why := range v.reported { // the settings of a cluster shard may allow what those of this node do not
		if why == timedOut || why == partial || strings.HasPrefix(why, truncated) {
			reasons = append(reasons, why)
		}
	}
	for _, why := range reasons {
		switch {
		case why == partial && v.refusesPartialIndex(canWarn):
			return cmp.Or[error](err, command.ReplyError("OOM "+partial))
		case why != partial && (err != nil || v.refusesPartialResult(canWarn)):
			return command.ReplyError(why)
		}
	}
	return err
}

func (v *View) refusesPartialIndex(canWarn bool) bool {
	switch v.service.Config.Text(SettingOnOOM) {
	case "fail":
		return true
	case "return":
		return !canWarn
	}
	return false
}

func (v *View) refusesPartialResult(canWarn bool) bool {
	return v.cutShort() || !canWarn || v.service.Config.Text(SettingOnTimeout) == "fail"
}
