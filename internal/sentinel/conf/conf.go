// Package conf is what a Sentinel keeps in its config file: the operator's settings, and the
// state that must survive a restart. It reads and writes the "sentinel" lines, and has the
// tables of options that SENTINEL SET, CONFIG and DEBUG share with the file.
package conf

import (
	"slices"
	"strings"
	"time"

	"sigrun/internal/repl/wire"
)

// IDLength is the number of characters in a Sentinel's ID.
const IDLength = 40

// File is the content of all "sentinel" lines.
type File struct {
	Settings
	ID           string // "" before the first start
	CurrentEpoch int64
	Groups       []Group
}

// Group is one monitored primary with its replicas and its other Sentinels.
type Group struct {
	Policy
	Name        string
	Primary     wire.Addr
	ConfigEpoch int64 // of the failover that chose Primary
	VoteEpoch   int64 // the last in which this Sentinel has voted
	Replicas    []wire.Addr
	Peers       []Peer
}

// Peer is another Sentinel.
type Peer struct {
	Addr wire.Addr
	ID   string
}

// Settings apply to the whole Sentinel. docs/high-availability.md explains them.
type Settings struct {
	ResolveHostnames, AnnounceHostnames bool
	AnnounceHost                        string
	AnnouncePort                        int64
	User, Password                      string // for other Sentinels
	DenyScriptsReconfig                 bool

	CoordinatedFailover  bool
	HandoverTimeout      Millis
	DurableVotes         bool
	IdentifyByRunID      bool
	FastDemotion         bool
	FailoverEmptyPrimary bool
}

// DefaultSettings returns the settings of an empty file.
func DefaultSettings() Settings {
	return Settings{DenyScriptsReconfig: true, CoordinatedFailover: true, HandoverTimeout: 1000, DurableVotes: true,
		IdentifyByRunID: true, FastDemotion: true, FailoverEmptyPrimary: true}
}

// Policy is the settings of one group.
type Policy struct {
	Quorum, ParallelSyncs              int64
	DownAfter, FailoverTimeout         Millis
	RebootDownAfter                    Millis // 0 lets a restarted primary load for any time
	User, Password                     string
	NotificationScript, ReconfigScript string

	renames []rename // never changed in place, so copies may share it
}

type rename struct{ from, to string }

// Command returns what the group's servers call a command.
func (p *Policy) Command(name string) string {
	for _, r := range p.renames {
		if strings.EqualFold(r.from, name) {
			return r.to
		}
	}
	return name
}

// Rename sets the result of Command.
func (p *Policy) Rename(from, to string) {
	p.renames = slices.DeleteFunc(slices.Clone(p.renames), func(r rename) bool { return strings.EqualFold(r.from, from) })
	if !strings.EqualFold(from, to) {
		p.renames = append(p.renames, rename{from, to})
	}
}

// Millis is a time span in milliseconds.
type Millis int64

// Duration returns at most ten years, so that small multiples do not overflow.
func (m Millis) Duration() time.Duration {
	const tenYears = 10 * 365 * 24 * 3600 * 1000
	return time.Duration(min(m, tenYears)) * time.Millisecond
}

// Periods are the protocol's constants. SENTINEL DEBUG changes them until the next start.
type Periods struct {
	Info, Ping, Ask, Hello          Millis
	DownAfter, FailoverTimeout      Millis // of new groups
	TiltTrigger, Tilt               Millis
	Reconf, MinLinkAge, Election    Millis
	ScriptRuntime, ScriptRetryDelay Millis
	LastResort                      Millis // how long a primary is down before votes are given that cannot be saved
}

// DefaultPeriods returns Valkey's periods.
func DefaultPeriods() Periods {
	return Periods{Info: 10_000, Ping: 1000, Ask: 1000, Hello: 2000, DownAfter: 30_000, FailoverTimeout: 180_000,
		TiltTrigger: 2000, Tilt: 30_000, Reconf: 10_000, MinLinkAge: 15_000, Election: 10_000,
		ScriptRuntime: 60_000, ScriptRetryDelay: 30_000, LastResort: 1000}
}

// NewPolicy returns the policy of a new group.
func NewPolicy(p Periods, quorum int64) Policy {
	return Policy{Quorum: quorum, ParallelSyncs: 1, DownAfter: p.DownAfter, FailoverTimeout: p.FailoverTimeout}
}
