// Package quota keeps an account for each ACL user: what the user's connections have done, and the limits that they
// share. It knows no session and no command.
//
// One counter per user would have all event loops write to the same cache line. So an account has a [Lane] for each
// loop that serves the user, and the loop counts there under its worker lock. Only the number of connections and the
// balance of a limited rate are shared. rate.go explains how a user is slowed.
//
// Accounts go by name. They outlast the user's connections, and a limit may name a user who does not exist yet. An
// account costs no time while its user is idle.
package quota

import (
	"maps"
	"sync"
	"time"

	"sigrun/internal/base/clock"
	"sigrun/internal/config"
)

// Limits are the limits of one user. 0 is no limit.
type Limits struct {
	Connections int64
	Rate        Cost  // per second
	Bulk        int64 // the longest argument, in bytes
}

// Settings are the settings that hold the limits.
var Settings = []config.ID{
	config.UserMaxClients, config.UserMaxCommandsPerSecond, config.UserMaxBytesPerSecond, config.UserMaxBulkLen,
}

// LimitsOf returns the limits of the named user.
func LimitsOf(cfg *config.Store, user string) Limits {
	of := func(id config.ID) int64 { return cfg.ByUser(id)[user] }
	return Limits{
		Connections: of(config.UserMaxClients),
		Rate:        Cost{of(config.UserMaxCommandsPerSecond), of(config.UserMaxBytesPerSecond)},
		Bulk:        of(config.UserMaxBulkLen),
	}
}

// AnyLimit reports whether any user has a limit.
func AnyLimit(cfg *config.Store) bool {
	for _, id := range Settings {
		if len(cfg.ByUser(id)) > 0 {
			return true
		}
	}
	return false
}

// Work is what connections have had the server do.
type Work struct {
	Commands uint64
	In, Out  uint64 // bytes
	Nanos    uint64 // the time of the commands
}

// Counts are the other counters of an account.
type Counts struct {
	Accepted, Rejected int64 // connections
	Delays             int64 // how often a request has waited for the rate
	Delayed            time.Duration
}

// Statement is the state of an account.
type Statement struct {
	User        string
	Connections int64
	Counts
	Work
	Limits Limits
}

// Accounts holds the accounts of a server. It is safe for concurrent use, except where a method says otherwise.
type Accounts struct {
	config *config.Store
	clock  clock.Clock

	mu     sync.Mutex
	byUser map[string]*account
}

type account struct {
	clock clock.Clock

	mu          sync.Mutex
	limits      Limits
	connections int64
	waiting     int64 // those of connections that wait for the rate
	counts      Counts
	balance     balance
	lanes       map[int]*Lane // by the index of their loop
}

// Lane is one event loop's part of an account.
type Lane struct {
	Work Work // guarded by the loop's worker lock

	account *account
	queue   queue
}

// New returns the accounts for the limits in cfg.
func New(cfg *config.Store, c clock.Clock) *Accounts {
	all := &Accounts{config: cfg, clock: c, byUser: map[string]*account{}}
	all.Configure()
	return all
}

// open returns the account of a user, and creates it if necessary. The caller holds all.mu.
func (all *Accounts) open(user string) *account {
	a := all.byUser[user]
	if a == nil {
		a = &account{clock: all.clock, lanes: map[int]*Lane{}}
		all.byUser[user] = a
	}
	return a
}

// Configure applies the settings. A changed rate starts without debt.
func (all *Accounts) Configure() {
	all.mu.Lock()
	defer all.mu.Unlock()
	for _, id := range Settings {
		for user := range all.config.ByUser(id) {
			all.open(user)
		}
	}
	for user, a := range all.byUser {
		for _, l := range a.limit(LimitsOf(all.config, user)) {
			l.wake()
		}
	}
}

// limit sets the limits of a. It returns the lanes whose requests wait for a rate that no longer applies.
func (a *account) limit(limits Limits) map[int]*Lane {
	a.mu.Lock()
	defer a.mu.Unlock()
	before := a.limits
	a.limits = limits
	if limits.Rate == before.Rate {
		return nil
	}
	a.balance = newBalance(limits.Rate)
	return maps.Clone(a.lanes)
}

// Prune drops the accounts of users who neither exist nor have a limit.
func (all *Accounts) Prune(exists func(user string) bool) {
	all.mu.Lock()
	defer all.mu.Unlock()
	maps.DeleteFunc(all.byUser, func(user string, _ *account) bool {
		return !exists(user) && LimitsOf(all.config, user) == Limits{}
	})
}

// Connect counts a connection of a user, and returns its lane on a loop. If the user has too many connections, it
// returns nil. That counts as a rejection unless the connection is spared.
func (all *Accounts) Connect(user string, loop int, spared bool) *Lane {
	all.mu.Lock()
	a := all.open(user)
	all.mu.Unlock()
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.isFull(all.config.Int(config.MaxClients)) {
		if !spared {
			a.counts.Rejected++
		}
		return nil
	}
	a.connections++
	a.counts.Accepted++
	return a.lane(loop)
}

// waitingDivisor bounds the part of maxclients that one user's rate can tie up. A client that gives up waiting connects
// again, while its old connection stays until its requests have run.
const waitingDivisor = 4

func (a *account) isFull(maxClients int64) bool {
	if most := a.limits.Connections; most > 0 {
		return a.connections >= most
	}
	return a.waiting > maxClients/waitingDivisor
}

// Disconnect undoes Connect.
func (l *Lane) Disconnect() {
	l.account.mu.Lock()
	defer l.account.mu.Unlock()
	l.account.connections--
}

// On returns the lane of the same account on another loop.
func (l *Lane) On(loop int) *Lane {
	l.account.mu.Lock()
	defer l.account.mu.Unlock()
	return l.account.lane(loop)
}

func (a *account) lane(loop int) *Lane {
	if a.lanes[loop] == nil {
		a.lanes[loop] = &Lane{account: a}
	}
	return a.lanes[loop]
}

// Statements returns the accounts that have connections, counts or a limit, in no particular order. The caller holds
// all worker locks.
func (all *Accounts) Statements() (statements []Statement) {
	all.each(func(user string, a *account) {
		s := Statement{User: user, Connections: a.connections, Counts: a.counts, Limits: a.limits}
		for _, l := range a.lanes {
			s.Commands += l.Work.Commands
			s.In += l.Work.In
			s.Out += l.Work.Out
			s.Nanos += l.Work.Nanos
		}
		if s != (Statement{User: user}) {
			statements = append(statements, s)
		}
	})
	return statements
}

// Reset clears what CONFIG RESETSTAT clears. The caller holds all worker locks.
func (all *Accounts) Reset() {
	all.each(func(_ string, a *account) {
		a.counts = Counts{}
		for _, l := range a.lanes {
			l.Work = Work{}
		}
	})
}

// each calls f for each account, with the account locked.
func (all *Accounts) each(f func(user string, a *account)) {
	all.mu.Lock()
	defer all.mu.Unlock()
	for user, a := range all.byUser {
		a.mu.Lock()
		f(user, a)
		a.mu.Unlock()
	}
}
