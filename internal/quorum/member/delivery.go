package member

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"slices"
	"time"

	"sigrun/internal/base/clock"
	"sigrun/internal/command"
	"sigrun/internal/exec"
	"sigrun/internal/exec/session"
	"sigrun/internal/net/client"
	"sigrun/internal/quorum"
	"sigrun/internal/sys/logs"
)

// A member's edits apply on that member from its start, with or without a leader. This file makes them the group's, or
// in a cluster the coordinator's.

// delivery is the argument of QUORUM EDITS.
type delivery struct {
	Edits   *edits
	ByShard bool // the sender belongs to another shard
}

// changeFor returns what a leader has to share, or nil. On other shards, even the users of its files override the
// sender's. Either argument may be nil.
func (dl delivery) changeFor(fileUsers, shared *quorum.Shared) *quorum.Shared {
	if !dl.ByShard {
		fileUsers = nil
	}
	return dl.Edits.against(fileUsers.Merged(shared))
}

// deliverEdits returns once the group has no more need of this member's edits, or the driver closes.
func (sh *sharing) deliverEdits() {
	const (
		firstPause = 20 * time.Millisecond
		lastPause  = time.Second
	)
	var logged string
	for pause := firstPause; sh.edits.Load() != nil; pause = min(2*pause, lastPause) {
		timer := clock.NewTimer(pause)
		select {
		case <-timer.C:
		case <-sh.d.tasks.ctx.Done():
			timer.Stop()
			return
		}
		if !sh.confirmed.Load() {
			pause = firstPause
			continue
		}
		if refusal, ok := errors.AsType[client.Error](sh.tryDelivery()); ok && refusal.Error() != logged {
			logged = refusal.Error()
			sh.d.Logf(logs.Notice, "The changes in this member's files apply here, and go to the others as soon as "+
				"the leader takes them. It has replied: %s", logged)
		}
	}
}

// tryDelivery sends the edits to the leader. If that has them already, and so has this member's log, it drops them.
func (sh *sharing) tryDelivery() error {
	d, own := sh.d, sh.current()
	d.mu.Lock()
	group := d.node.AsSource()
	d.mu.Unlock()
	to := cmp.Or(own.Source, &group)
	hellos := d.probeGroup(to.Group, to.Members, nil)
	i := slices.IndexFunc(hellos, func(h *quorum.Hello) bool { return h.Leads })
	if i < 0 {
		return ErrNoLeader
	}
	leader, dl := hellos[i], delivery{Edits: sh.edits.Load(), ByShard: own.Source != nil}
	if dl.changeFor(leader.FileUsers, withPasswordAsUser(leader.Shared, leader.FileUsers)) != nil {
		return d.send(leader, dl)
	}
	caughtUp := own.Index >= leader.SharedVersion.Index
	if dl.ByShard {
		caughtUp = !own.Source.Version.Before(leader.SharedVersion)
	}
	if caughtUp {
		sh.seen.delivered()
		sh.edits.Store(nil)
	}
	return nil
}

func (d *driver) send(leader *quorum.Hello, dl delivery) error {
	ctx, cancel := context.WithTimeout(d.tasks.ctx, forwardTimeouts*d.tasks.timeout)
	defer cancel()
	socket, err := d.router.OpenLink(ctx, leader.Self, leader.Group)
	if err != nil {
		return err
	}
	conn := client.NewConn(socket)
	defer conn.Close()
	defer context.AfterFunc(ctx, conn.Close)()
	text, _ := json.Marshal(dl) // all of its types can be encoded
	if _, err = conn.Do("QUORUM", "EDITS", string(text)); err == nil {
		d.Logf(logs.Notice, "The group has taken over the changes in this member's files.")
	}
	return err
}

const errOnlyForMembers = command.ReplyError("ERR Only the members of a quorum group can send this command")

// TakeEdits is the handler of QUORUM EDITS. The leader compares the dates itself, so that no command gets in between.
func (m *Member) TakeEdits(c *command.Ctx) error {
	c.HideFrom(2)
	d := m.governing()
	var dl delivery
	if d == nil || !exec.SessionOf(c).Is(session.Shard) || json.Unmarshal(c.Arg(2), &dl) != nil {
		return errOnlyForMembers
	}
	sh := d.sharing
	return sh.share(c, func() (*quorum.Shared, string, error) {
		return cmp.Or(dl.changeFor(sh.fileUsers, sh.current()), noneShared), "+OK\r\n", nil
	})
}
