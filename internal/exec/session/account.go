package session

import (
	"sigrun/internal/exec/quota"
)

// This file ties a session to the account of its user.
//
// Every connection begins as the default user, even if its first command is the AUTH of another. Counting it there
// would let a limit of the default user keep everybody out. So a connection is a Newcomer until it logs in, or sends
// any other command, and only then joins an account.

// Account is what a session keeps of its user's account.
type Account struct {
	Lane    *quota.Lane // nil for a Newcomer, and for a link between servers
	MaxBulk int         // user-max-bulk-len in bytes, or 0
	Rated   bool        // the user has a limit on a rate

	calls, in, out uint64   // the session's counters, as far as the lane has them
	older, newer   *Session // the neighbours in Registry.newcomers
}

// serverLink are the states of sessions that work for the server, and so belong to no account.
const serverLink = Internal | Replica | Shard | SlotImport | Node | Forwarded

// Join makes a Newcomer count as a connection of its user. It returns false if the user has too many; see
// quota.Accounts.Connect. It runs on the loop of s.
func (s *Session) Join(spared bool) bool {
	s.Account.Lane = s.registry.Accounts.Connect(s.user.Name(), s.Worker, spared)
	if s.Account.Lane == nil {
		return false
	}
	s.registry.RemoveNewcomer(s)
	s.Set(Newcomer, false)
	return true
}

// Leave takes s out of its account. It becomes a Newcomer again, unless it has turned into a link between servers.
func (s *Session) Leave() {
	if s.Account.Lane != nil {
		s.Book()
		s.Account.Lane.Disconnect()
		s.Account.Lane = nil
	}
	s.Set(Newcomer, !s.Is(serverLink))
	if s.Is(serverLink) {
		s.registry.RemoveNewcomer(s)
	}
	s.ApplyLimits()
}

// ApplyLimits looks up the limits of the session's user.
func (s *Session) ApplyLimits() {
	var limits quota.Limits
	if !s.Is(serverLink) {
		limits = quota.LimitsOf(s.registry.Config, s.user.Name())
	}
	s.Account.MaxBulk, s.Account.Rated = int(min(limits.Bulk, noLimit)), limits.Rate != quota.Cost{}
	s.Set(Limited, s.Account.MaxBulk > 0 || s.Account.Rated)
}

// MaxBulk returns the longest argument that the user of s may send, in bytes.
func (s *Session) MaxBulk() int {
	if s.Account.MaxBulk == 0 {
		return noLimit
	}
	return s.Limit(s.Account.MaxBulk)
}

// Book adds what s has done since the last call to its account. The caller holds the worker lock of s.
func (s *Session) Book() {
	a := &s.Account
	if a.Lane == nil {
		return
	}
	work := &a.Lane.Work
	work.Commands += s.Calls - a.calls
	work.In += s.Usage.NetIn - a.in
	work.Out += s.Usage.NetOut - a.out
	a.calls, a.in, a.out = s.Calls, s.Usage.NetIn, s.Usage.NetOut
}

// newcomers lists the sessions that may have to give way to a new connection. Registry.mu guards it.
type newcomers struct{ oldest, newest *Session }

// AddNewcomer lists s for TakeNewcomer, until it joins an account.
func (r *Registry) AddNewcomer(s *Session) {
	r.mu.Lock()
	defer r.mu.Unlock()
	list := &r.newcomers
	if list.newest == nil {
		list.oldest = s
	} else {
		list.newest.Account.newer = s
	}
	s.Account.older, list.newest = list.newest, s
}

// TakeNewcomer removes the oldest session from the list and returns it, or nil. Any goroutine may call it.
func (r *Registry) TakeNewcomer() *Session {
	r.mu.Lock()
	defer r.mu.Unlock()
	s := r.newcomers.oldest
	if s != nil {
		r.newcomers.remove(s)
	}
	return s
}

// RemoveNewcomer undoes AddNewcomer, if s is listed.
func (r *Registry) RemoveNewcomer(s *Session) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.newcomers.remove(s)
}

// remove does nothing if s is not in the list.
func (list *newcomers) remove(s *Session) {
	older, newer := s.Account.older, s.Account.newer
	switch {
	case older != nil:
		older.Account.newer = newer
	case list.oldest == s:
		list.oldest = newer
	default:
		return
	}
	if newer != nil {
		newer.Account.older = older
	} else {
		list.newest = older
	}
	s.Account.older, s.Account.newer = nil, nil
}
