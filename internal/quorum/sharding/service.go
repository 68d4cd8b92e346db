// Package sharding runs the state machine of package shards in a server. It connects the machine to the group's log,
// to routing, and to the leaders of the other shards. It makes no decisions about slots.
//
// Every member follows the shard's record, which arrives as the effect QUORUM RECORD or with a snapshot. Only the
// leader has a machine. A link to another shard is a pipe that its leader serves like a client, so every reply waits
// for its commit, as all output of a group does.
//
//	routing.go   what a record means for clients and for the keyspace
//	leadership.go    the steps of the machine
//	links.go     exchanging statuses with the other shards
//	probes.go    finding their leaders while this group has none
//	export.go    sending slots
//	import.go    receiving them
//	measure.go   the sizes of slots
//	publish.go   taking published messages to the other shards
//	settings.go  the settings and users that all shards have in common
//	requests.go  an operator's commands
//	report.go    what INFO and QUORUM SHARD LIST show
//
// The record and the machine change only while all partitions are locked, so any holder of a worker lock may read them.
// A method that takes an exec.World runs with all partitions locked.
package sharding

import (
	"context"
	"errors"
	"sync"
	"sync/atomic"
	"time"

	"sigrun/internal/base/clock"
	"sigrun/internal/cluster/fanout"
	"sigrun/internal/cluster/route"
	"sigrun/internal/cluster/slots"
	"sigrun/internal/command"
	"sigrun/internal/config"
	"sigrun/internal/exec"
	"sigrun/internal/exec/state"
	"sigrun/internal/persist"
	"sigrun/internal/quorum/member"
	"sigrun/internal/quorum/shards"
	"sigrun/internal/storage/feed"
	"sigrun/internal/storage/keyspace"
	"sigrun/internal/storage/value"
	"sigrun/internal/sys/logs"
)

// Options are what a Service needs.
type Options struct {
	Background *exec.Background
	Config     *config.Store
	Clock      clock.Clock
	Logf       logs.Func
	ClientLog  *logs.Limited // rate-limits log lines that remote peers can trigger
	Feed       *feed.Feed
	State      *state.State
	Durability *exec.Durability
	Dirty      *atomic.Int64 // the server's changes since the last save
	Keyspace   *keyspace.Keyspace
	Table      *command.Table

	Persist *persist.Manager
	Member  *member.Member
	// Limit returns about how much data fits into the server. It needs no worker lock.
	Limit func() shards.Limit
	// SizeOf returns the bytes of a key and its value, in memory and in the tier.
	SizeOf func(value.Object) int
	// MaxMemory returns the maxmemory setting in bytes, or 0. It needs no worker lock.
	MaxMemory func() int64
	// FanoutOptions configure Service.Fanout. New sets their Router, Reachable and Groups.
	FanoutOptions fanout.Options
}

// Service makes a member with cluster-enabled part of a cluster of groups. A group that has joined no cluster looks
// like a cluster with a single shard. Service implements member.Shards and fanout.Groups.
type Service struct {
	Options
	Fanout *fanout.Service

	timeout    time.Duration // quorum-timeout
	record     atomic.Pointer[shards.Record]
	encoded    []byte                     // the record as the log has it; nil if the log has none
	leadership atomic.Pointer[leadership] // nil unless this member is the serving leader
	routing    routing
	sweeper    slots.Sweeper
	counts     counts

	ctx     context.Context // ends with Close
	cancel  context.CancelFunc
	running sync.WaitGroup
}

// New returns the service of a server that serves no clients yet, and whose member is not open yet.
func New(o Options) *Service {
	s := &Service{Options: o}
	s.timeout = time.Duration(o.Config.Int(config.QuorumTimeout)) * time.Millisecond
	s.ctx, s.cancel = context.WithCancel(context.Background())
	s.routing.router = route.New(o.Config, o.State)
	s.routing.router.Group = o.Member.Redirect
	s.sweeper = slots.Sweeper{
		Background: o.Background, State: o.State, Feed: o.Feed, Durability: o.Durability, Dirty: o.Dirty,
		Next: s.routing.nextGarbage,
	}
	fanoutOptions := o.FanoutOptions
	fanoutOptions.Router, fanoutOptions.Reachable, fanoutOptions.Groups = s.routing.router, s.isReachable, s
	s.Fanout = fanout.New(fanoutOptions)
	o.Member.SetShards(s)

	first := shards.Standalone()
	if o.Config.Bool(config.QuorumSharded) { // until the data are loaded, no client may hear that all slots are here
		first = new(shards.Record)
	}
	s.update(func(w *exec.World) { s.replaceRecord(w, first, nil) })
	s.running.Go(s.probeWithoutLeader)
	return s
}

// Close waits for the background work. The member has been closed, and the caller holds no worker lock.
func (s *Service) Close() {
	s.cancel()
	s.Fanout.Close()
	s.update(s.StepDown) // nothing starts a goroutine without a leadership
	s.running.Wait()
}

// Current returns the shard's record. It needs no worker lock. On the leader it may not be committed yet.
func (s *Service) Current() *shards.Record { return s.record.Load() }

// HoldWrites keeps writers out of a slot while MIGRATE sends some of its keys; see route.Router.HoldWrites. The slot
// does not move to another shard until release is called.
func (s *Service) HoldWrites(slot int) (release func()) { return s.routing.router.HoldWrites(slot) }

// Record implements member.Shards.
func (s *Service) Record() []byte { return s.encoded }

// Loaded implements member.Shards.
func (s *Service) Loaded(w *exec.World, encoded []byte) (err error) {
	record := shards.Standalone()
	if encoded != nil {
		record, err = shards.DecodeRecord(encoded)
	}
	if err == nil {
		s.replaceRecord(w, record, encoded)
	}
	return err
}

// Founding implements member.Shards. A group that is recovered without a record keeps all slots. It cannot have given
// any away, because no slot moves before all members of the coordinator have stored a map.
func (s *Service) Founding(w *exec.World, recovers bool) {
	switch {
	case recovers && s.encoded != nil:
		record := s.Current().AfterRecovery()
		s.replaceRecord(w, record, record.Encode())
	case !recovers && s.Config.Bool(config.QuorumSharded):
		record := new(shards.Record)
		if loaded, err := shards.DecodeRecord(s.Persist.LoadedShardRecord()); err == nil {
			record = loaded.AfterRestore()
		}
		s.replaceRecord(w, record, record.Encode())
	}
}

// ApplyRecord carries out the effect QUORUM RECORD.
func (s *Service) ApplyRecord(w *exec.World, encoded []byte) error {
	record, err := shards.DecodeRecord(encoded)
	if err != nil {
		return command.ReplyError("ERR " + err.Error())
	}
	s.setRecord(w, record, append([]byte(nil), encoded...))
	s.route(w)
	return nil
}

// writeRecord appends the leader's new record to the feed and makes it current. The caller must then call route.
func (s *Service) writeRecord(w *exec.World, record *shards.Record) {
	encoded := record.Encode()
	s.Feed.AppendControl(feed.AppendRecord(nil, encoded))
	s.setRecord(w, record, encoded)
}

// update calls f with the world stopped, and then proposes any record that f has appended to the feed.
func (s *Service) update(f func(w *exec.World)) {
	s.Background.StopTheWorld(f)
	s.Durability.Flush()
}

var errDeposed = errors.New("this member is no longer the leader")

// AwaitCommit implements fanout.Groups.
func (s *Service) AwaitCommit(ctx context.Context) error {
	t := s.leadership.Load()
	if t == nil {
		return errDeposed
	}
	s.update(func(*exec.World) {}) // wait until running commands have their effects in the feed
	return t.awaitCommit(ctx)
}
