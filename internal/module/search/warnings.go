package search

import (
	"cmp"
	"errors"
	"slices"

	"sigrun/internal/command"
	"sigrun/internal/module/search/searcher"
	"sigrun/internal/sys/budget"
)

// Why a result is incomplete.
const (
	timedOut  = "Timeout limit was reached"
	truncated = "Max prefix expansions limit was reached"
	partial   = "Index contains partial data due to an indexing failure caused by insufficient memory"
)

// incomplete returns the reasons why the result lacks something.
func (v *View) incomplete() (reasons []string) {
	if v.timedOut() {
		reasons = append(reasons, timedOut)
	} else if slices.ContainsFunc(v.matches, func(m *searcher.Matches) bool { return m.Truncated }) {
		reasons = append(reasons, truncated)
	}
	if v.partial || v.narrow {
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

// verdict returns the error of a query that has ended with err, or nil if its reply stands.
func (v *View) verdict(err error, canWarn bool) error {
	if errors.Is(v.Budget().Err(), budget.ErrMemory) {
		return v.Budget().Err()
	}
	reasons := v.incomplete()
	if len(reasons) > 0 {
		v.index.Usage.Incomplete.Add(1)
	}
	cfg := v.service.Config
	for _, why := range reasons {
		if why == partial {
			policy := cfg.Text(SettingOnOOM)
			mustTell := v.partial && policy == "return" // a query that worked before FT.ALTER goes on working
			if policy == "fail" || mustTell && !canWarn {
				return cmp.Or[error](err, command.ReplyError("OOM "+partial))
			}
		} else if err != nil || v.cutShort() || !canWarn || cfg.Text(SettingOnTimeout) == "fail" {
			return command.ReplyError(why)
		}
	}
	return err
}
