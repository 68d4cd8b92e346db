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
	ConfigEpoch int64 // epoch of the failover that chose Primary
	VoteEpoch   int64 // last epoch in which this Sentinel voted
	Replicas    []wire.Addr
	Peers       []Peer
}

// Peer is another Sentinel.
type Peer struct {
	Addr wire.Addr
	ID   string
}

// Settings apply to the whole Sentinel. docs/operating/high-availability.md explains them.
type Settings struct {
	ResolveHostnames, AnnounceHostnames bool
	AnnounceHost                        string // "" for the local address of each link
	AnnouncePort                        int64  // 0 for the Sentinel's listening port
	User, Password                      string // for other Sentinels
	DenyScriptsReconfig                 bool

	// Valkey lacks the following.
	CoordinatedFailover  bool   // a plain SENTINEL FAILOVER tries a handover first
	HandoverTimeout      Millis // how long a handover waits for each reply from the primary
	DurableVotes         bool   // a vote that cannot be saved is given only as a last resort
	IdentifyByRunID      bool   // a server has one entry, however many addresses lead to it
	FastDemotion         bool   // a server that is proven to be an old primary is demoted at once
	FailoverEmptyPrimary bool   // a primary that restarts without its data counts as down
}

// DefaultSettings returns the settings of an empty file.
func DefaultSettings() Settings {
	return Settings{
		DenyScriptsReconfig:  true,
		CoordinatedFailover:  true,
		HandoverTimeout:      1000,
		DurableVotes:         true,
		IdentifyByRunID:      true,
		FastDemotion:         true,
		FailoverEmptyPrimary: true,
	}
}

// Policy is the settings of one group.
type Policy struct {
	Quorum          int64 // how many Sentinels have to find the primary down
	ParallelSyncs   int64 // how many replicas sync with a new primary at a time
	DownAfter       Millis
	FailoverTimeout Millis
	RebootDownAfter Millis // 0 lets a restarted primary load for any time

	User, Password                     string // for the group's servers
	NotificationScript, ReconfigScript string // paths, or ""

	renames []rename // never changed in place, so copies may share it
}

type rename struct{ from, to string }

// Command returns the name of a command on the group's servers, after applying rename-command.
func (p *Policy) Command(name string) string {
	for _, r := range p.renames {
		if strings.EqualFold(r.from, name) {
			return r.to
		}
	}
	return name
}

// Rename records that the group's servers know the command from under the name to.
func (p *Policy) Rename(from, to string) {
	sameCommand := func(r rename) bool { return strings.EqualFold(r.from, from) }
	p.renames = slices.DeleteFunc(slices.Clone(p.renames), sameCommand)
	if !strings.EqualFold(from, to) {
		p.renames = append(p.renames, rename{from, to})
	}
}

// Millis is a time span in milliseconds.
type Millis int64

// Duration converts m. It returns at most ten years, so that small multiples do not overflow.
func (m Millis) Duration() time.Duration {
	const tenYears = 10 * 365 * 24 * 3600 * 1000
	return time.Duration(min(m, tenYears)) * time.Millisecond
}

// Periods are the protocol's constants. SENTINEL DEBUG changes them until the next start.
type Periods struct {
	Info  Millis // interval between INFOs to a healthy server
	Ping  Millis // maximum interval between PINGs
	Ask   Millis // interval for repeating IS-MASTER-DOWN-BY-ADDR to a peer
	Hello Millis // interval between hello messages

	DownAfter       Millis // default down-after-milliseconds for new groups
	FailoverTimeout Millis // default failover-timeout for new groups

	TiltTrigger Millis // a gap between two steps that starts TILT
	Tilt        Millis // how long TILT lasts
	Reconf      Millis // how long a failover waits for a replica to obey SLAVEOF
	MinLinkAge  Millis // minimum age at which a silent connection is replaced
	Election    Millis // how long an election may take
	LastResort  Millis // how long a primary is down before votes are given that cannot be saved

	ScriptRuntime    Millis // how long a script may run before it is killed
	ScriptRetryDelay Millis // delay before a script's first retry
}

// DefaultPeriods returns Valkey's periods.
func DefaultPeriods() Periods {
	return Periods{
		Info:             10_000,
		Ping:             1000,
		Ask:              1000,
		Hello:            2000,
		DownAfter:        30_000,
		FailoverTimeout:  180_000,
		TiltTrigger:      2000,
		Tilt:             30_000,
		Reconf:           10_000,
		MinLinkAge:       15_000,
		Election:         10_000,
		LastResort:       1000,
		ScriptRuntime:    60_000,
		ScriptRetryDelay: 30_000,
	}
}

// NewPolicy returns the policy of a new group.
func NewPolicy(p Periods, quorum int64) Policy {
	return Policy{Quorum: quorum, ParallelSyncs: 1, DownAfter: p.DownAfter, FailoverTimeout: p.FailoverTimeout}
}
