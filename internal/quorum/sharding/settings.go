package sharding

import (
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"sync/atomic"

	"sigrun/internal/base/event"
	"sigrun/internal/command"
	"sigrun/internal/exec"
	"sigrun/internal/exec/session"
	"sigrun/internal/quorum"
	"sigrun/internal/quorum/shards"
)

// The coordinator's shared settings and all its users apply to the whole cluster, so a joining group cannot bring in a
// weaker password or an extra user. Other shards forward changes to the coordinator, and commit what it has committed.
// Settings travel in status messages, not in the cluster map, so that no password reaches the feed or a backup.

// settings keeps one shard's settings and users in line with the coordinator's.
type settings struct {
	t        *leadership
	last     atomic.Pointer[namedSettings] // saves computing the digest for each status
	adopting atomic.Bool
	changed  event.Signal // fires when the result of laggards may have changed
	// inSync says that this leader has had the coordinator's settings, and has not lost contact since. The coordinator
	// then waits for this shard before it answers a change. Only steps write the field.
	inSync bool
}

// namedSettings is a copy of the coordinator's settings, with their digest in From.
type namedSettings struct {
	quorum.Shared
	original *quorum.Shared
}

// ofCoordinator returns this group's settings as the other shards get them. It needs no worker lock.
func (st *settings) ofCoordinator() *quorum.Shared {
	own, source := st.t.s.Member.SharedWithAllUsers(), st.t.s.Member.AsSource()
	last := st.last.Load()
	if last != nil && last.original == own && slices.Equal(last.Source.Members, source.Members) {
		return &last.Shared
	}
	source.Version.Term, source.Version.Index = st.t.term, own.Index // the log may be ahead of what is in effect
	next := &namedSettings{original: own, Shared: *own}
	next.Source = &source
	text, _ := json.Marshal(&next.Shared) // all of its types can be encoded
	next.From = Digest(string(text))
	st.last.Store(next)
	return &next.Shared
}

// digest returns the digest of the coordinator's settings that are in effect in this group. It needs no worker lock.
func (st *settings) digest() string {
	if st.t.s.Current().Shard == shards.Coordinator {
		return st.ofCoordinator().From
	}
	return st.t.s.Member.Shared().From
}

// attach adds the settings to a status of the coordinator, if its receiver lacks them.
func (st *settings) attach(status, receiver *shards.Status) {
	isMember := receiver != nil && receiver.Cluster == status.Cluster && receiver.Shard != 0
	if status.Shard == shards.Coordinator && isMember && receiver.Settings != status.Settings {
		status.Shared = st.ofCoordinator()
	}
}

// follow adopts the settings in the coordinator's last status, unless this group has them. It is part of a step.
func (st *settings) follow(own string) {
	t := st.t
	coordinator := t.machine.StatusOf(shards.Coordinator)
	isUpToDate := coordinator != nil && coordinator.Settings == own
	st.inSync = (st.inSync || isUpToDate) && t.s.isReachable(shardName(shards.Coordinator))
	isInCluster := t.s.Current().Shard != 0
	switch {
	case isInCluster && coordinator != nil && coordinator.Shared != nil && coordinator.Shared.From != own:
		st.adopt(coordinator.Shared)
	case !isInCluster && t.s.Member.Shared().Source != nil:
		st.adopt(new(quorum.Shared)) // the members of a removed shard must stop asking the coordinator for users
	}
}

// adopt commits a change, unless one is under way. After a failure, a later step makes another attempt.
func (st *settings) adopt(change *quorum.Shared) {
	if st.adopting.Swap(true) {
		return
	}
	st.t.s.Member.Share(change, func(err error) {
		st.adopting.Store(false)
		if err == nil {
			st.t.wakeup.Raise()
		}
	})
}

// MayLagCoordinator implements member.Shards.
func (s *Service) MayLagCoordinator() bool {
	t := s.leadership.Load()
	return t != nil && s.followsCoordinator() && !t.settings.inSync
}

// followsCoordinator reports whether this group takes its settings and users from another.
func (s *Service) followsCoordinator() bool {
	id := s.Current().Shard
	return id != 0 && id != shards.Coordinator
}

// SharedChanged implements member.Shards.
func (s *Service) SharedChanged() {
	if t := s.leadership.Load(); t != nil {
		t.links.announce()
		t.settings.changed.Fire()
	}
}

// PassToCoordinator implements member.Shards.
func (s *Service) PassToCoordinator(c *command.Ctx) error {
	if !s.followsCoordinator() || exec.SessionOf(c).Is(session.Shard) {
		return nil
	}
	return s.askCoordinator(c)
}

// AwaitShared implements member.Shards.
func (s *Service) AwaitShared() func() error {
	t := s.leadership.Load()
	if t == nil || s.Current().Shard != shards.Coordinator {
		return nil
	}
	return t.settings.awaitOthers
}

func (st *settings) awaitOthers() error {
	ctx, cancel := context.WithTimeout(st.t.ctx, replyTimeouts*st.t.s.timeout)
	defer cancel()
	var behind []string
	st.changed.WaitFor(ctx, func() bool {
		var anyIsUp bool
		behind, anyIsUp = st.laggards()
		return !anyIsUp
	})
	if len(behind) == 0 {
		return nil
	}
	return command.ReplyError("ERR The change is made, but these shards have yet to confirm it: " +
		strings.Join(behind, ", ") + ". They will catch up by themselves, and may use the old settings " +
		"and passwords until then")
}

// laggards names the shards that lack the coordinator's present settings, and says whether any of these still answers.
func (st *settings) laggards() (names []string, anyIsUp bool) {
	record, statuses, want := st.t.s.Current(), st.t.report.Load().statuses, st.ofCoordinator().From
	for _, shard := range record.Others() {
		if status := statuses[shard.ID]; status != nil && status.Settings == want {
			continue
		}
		peer := record.Peer(shard)
		names = append(names, fmt.Sprintf("%d (%s)", shard.ID, peer.Leader))
		anyIsUp = anyIsUp || !peer.Down
	}
	return names, anyIsUp
}
