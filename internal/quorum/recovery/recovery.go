// Package recovery has the rules that keep a new quorum group from losing data that is within reach: which member may
// run QUORUM RECOVER, and how members learn that one has. Package quorum applies them. They do no input or output.
package recovery

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
)

// OriginLength is the number of digits at the beginning of a group's name that never change. The others change when an
// operator edits the members' folders, so that only members with the same edits work together.
const OriginLength = 24

// Origin returns the part of a group's name that never changes.
func Origin(group string) string { return group[:min(len(group), OriginLength)] }

// The errors with which a recovery is refused because of other members. They may be wrapped.
var (
	ErrHasLeader   = errors.New("the group has a leader, so there is nothing to recover")
	ErrHasMajority = errors.New("a majority of members are reachable and can elect a leader; see quorum_problem " +
		"in INFO quorum")
	ErrOtherRecovers = errors.New("QUORUM RECOVER is under way on another member")
	ErrShorterLog    = errors.New("another member has a longer log")
)

// Standing is the state that a server reports so that the others can decide whether a recovery is safe.
type Standing struct {
	Addr                string
	Origin              string   // the fixed prefix of the server's group name, or ""
	Replaces            []string // origins of the groups that this group was recovered from, transitively
	HasLeader           bool     // the server is the leader or knows one
	Recovering          bool     // the server is running QUORUM RECOVER
	LastTerm, LastIndex uint64   // the last log entry on the server's disk
}

// compareLogs orders two logs as an election does.
func compareLogs(a, b Standing) int {
	return cmp.Or(cmp.Compare(a.LastTerm, b.LastTerm), cmp.Compare(a.LastIndex, b.LastIndex))
}

// Check returns why self must not recover its group, or nil. others are the servers that have answered at the members'
// addresses. hasMajority says that they include enough voters for an election.
func Check(self Standing, others []Standing, hasMajority bool) error {
	switch {
	case self.HasLeader || slices.ContainsFunc(others, func(o Standing) bool { return o.HasLeader }):
		return ErrHasLeader
	case AnyUnderWay(others):
		return ErrOtherRecovers
	case hasMajority:
		return ErrHasMajority
	}
	best := self
	for _, other := range others {
		if other.Origin == self.Origin && compareLogs(other, best) > 0 {
			best = other
		}
	}
	if compareLogs(best, self) > 0 {
		return fmt.Errorf("%w: run the command on %s instead", ErrShorterLog, best.Addr)
	}
	return nil
}

// AnyUnderWay reports whether one of the servers is recovering its group.
func AnyUnderWay(servers []Standing) bool {
	return slices.ContainsFunc(servers, func(s Standing) bool { return s.Recovering })
}
