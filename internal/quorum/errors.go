package quorum

import "errors"

// The errors of requests. With all but ErrUnknown, the request has changed nothing.
var (
	ErrUnknown     = errors.New("the leader was deposed before it learned the outcome")
	ErrNotLeader   = errors.New("this member is not the leader; connect to any member's main port to reach the leader")
	ErrHandingOver = errors.New("the leader is handing over")
	ErrNoSuccessor = errors.New("no other member is loaded, up to date and able to take over; see INFO quorum")
	ErrNotMember   = errors.New("no member has this address")
	ErrIsMember    = errors.New("a member has this address already")
	ErrIsLeader    = errors.New("this is the leader's address; run FAILOVER first")
	ErrTooMany     = errors.New("a group has at most 7 members")
	ErrNoMajority  = errors.New("this would leave the group without a live majority")
	ErrNoData      = errors.New("this member has none of the group's data")
	ErrNoFolder    = errors.New("this member's quorum directory has been removed; see quorum_problem in INFO quorum")
	ErrFounding    = errors.New("this member is already creating a group")
)

// The errors of a probe that a node tells apart. A driver may wrap them.
var (
	ErrRefused     = errors.New("connection refused")
	ErrWrongSecret = errors.New("the two servers do not trust each other")
)
