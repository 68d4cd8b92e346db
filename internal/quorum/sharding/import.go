package sharding

import (
	"bytes"
	"errors"
	"fmt"
	"strings"
	"sync/atomic"

	"sigrun/internal/base/clock"
	"sigrun/internal/base/invariant"
	"sigrun/internal/cluster/route"
	"sigrun/internal/command"
	"sigrun/internal/exec"
	"sigrun/internal/exec/admission"
	"sigrun/internal/exec/session"
	"sigrun/internal/exec/state"
	"sigrun/internal/net/client"
	"sigrun/internal/quorum/shards"
)

// importer receives the slots of one move from the source shard. Its connection stays an ordinary session on its event
// loop, so its writes go through the group's log like any others. It implements session.Import and route.Import.
type importer struct {
	t       *leadership
	move    *shards.Move
	session *session.Session
	failed  atomic.Bool // the copy is incomplete for good
}

const errNotImported = command.ReplyError("ERR The command is not part of the open move")

// Import carries out QUORUM IMPORT stage [move]. The command has locked the keyspace.
func (s *Service) Import(c *command.Ctx) error {
	t, from := s.leadership.Load(), exec.SessionOf(c)
	im, _ := from.Link.(*importer)
	switch stage := strings.ToUpper(string(c.Arg(2))); {
	case t == nil:
		return errNotLeader
	case stage == stageBegin && from.Link == nil && len(c.Argv) == 4:
		return t.beginImport(c)
	case stage == stageSync && im != nil:
		im.confirm()
		return nil
	case stage == stageEnd && im != nil:
		return im.end(exec.WorldOf(c))
	}
	return command.ErrSyntax
}

func (t *leadership) beginImport(c *command.Ctx) error {
	move, err := shards.DecodeMove(c.Arg(3))
	if err != nil {
		return asReply(err)
	}
	changed := t.s.State.Next().Change // subscribe first: the step itself may install the awaited map
	t.step(exec.WorldOf(c), func(m *shards.Machine) { err = m.BeginImport(move) })
	switch {
	case errors.Is(err, shards.ErrNotYet): // retry after a new map arrives or old keys are deleted
		return &command.Wait{Reason: command.ForPause, Until: changed}
	case err != nil:
		return asReply(err)
	}
	from := exec.SessionOf(c)
	t.importer = &importer{t: t, move: move, session: from}
	from.Link = t.importer
	from.Set(session.SlotImport|session.ReplyOff, true)
	from.Leave()
	t.importer.confirm()
	return nil
}

func (im *importer) end(w *exec.World) (err error) {
	im.t.step(w, func(m *shards.Machine) { err = m.EndImport(im.move.Number) })
	if err != nil {
		return asReply(err)
	}
	im.confirm()
	return nil
}

// confirm replies to a stage of QUORUM IMPORT with this server's time, whether it has indexes, and its free capacity.
func (im *importer) confirm() {
	s := im.t.s
	hasIndexes := min(len(s.Persist.Modules.Commands()), 1)
	im.reply(fmt.Sprintf("*3\r\n:%d\r\n:%d\r\n:%d\r\n", clock.Millis(s.Clock), hasIndexes, s.room()))
}

// room returns how many bytes of data this shard can import, or 0 for no limit.
func (s *Service) room() int64 {
	limit := s.Limit()
	mayEvict := limit.Evicts && !s.Current().Map.AvoidsEviction
	// A server compresses only as much as it must, so only an attempt shows how much fits. If eviction is on, such an
	// attempt would lose keys.
	mayCompress := !limit.Evicts && s.Keyspace.Compression.Codec.Stats.Saved() > 0
	if limit.Capacity == 0 || mayEvict || mayCompress {
		return limit.Capacity
	}
	return max(limit.Capacity-s.dataBytes(), shards.NoRoom)
}

// reply writes to the source in a turn of its own. Like all output, the text waits for the commit of the feed.
func (im *importer) reply(text string) {
	conn := im.session.Conn
	conn.Post(func() { conn.Write([]byte(text)) })
}

// observe tells the state machine if the import has failed. im may be nil.
func (im *importer) observe(m *shards.Machine) {
	if im != nil && im.failed.Load() {
		m.ImportFailed(im.move.Number)
	}
}

// followImport forgets the importer once the machine has ended its stream. Its further commands are refused.
func (t *leadership) followImport() {
	if im := t.importer; im != nil && t.machine.Importing() != im.move.Number {
		t.importer = nil
	}
	if im, r := t.importer, &t.s.routing; im != nil {
		invariant.Assert(im.move.Slots.Without(&r.foreign).Empty(), "sharding: arriving keys are not hidden")
		invariant.Assert(!im.move.Slots.Overlaps(&r.garbage), "sharding: arriving keys count as garbage")
	}
}

// Admit implements route.Import. A source may only write to the slots of its move, and flush a shard that has none.
func (im *importer) Admit(r *admission.Request, slot int) error {
	switch name := r.Spec.Name; {
	case im.t.s.State.Any(state.Busy):
		return r.Pause()
	case im.t.importer != im || im.failed.Load():
	case name == "select":
		return nil
	case name == "flushall" && !im.t.s.Current().Slots.Empty():
	case r.Spec.Replayed() && (slot == admission.NoSlot || im.move.Slots.Has(slot)):
		return nil
	}
	return errNotImported
}

// Failed implements session.Import. The source gets the first error, and then hangs up.
func (im *importer) Failed(reply []byte) {
	text := string(bytes.TrimSpace(reply[len("-"):]))
	if spec := im.session.Last; spec != nil { // a change of an index also reaches a target without slots
		if im.t.s.Fanout.Rules[spec.Name].Repeated(client.Reply{Err: client.Error(text)}) {
			return
		}
	}
	if failedBefore := im.failed.Swap(true); !failedBefore {
		im.reply("-" + text + "\r\n")
		im.t.wakeup.Raise()
	}
}

// Closed implements session.Link.
func (im *importer) Closed() {
	im.failed.Store(true)
	im.t.wakeup.Raise()
}

// Drained implements session.Link.
func (*importer) Drained() {}

// Unsent implements session.Link.
func (*importer) Unsent() int { return 0 }

// Buffers implements session.Link.
func (*importer) Buffers() int { return 0 }

// BeforeFlush implements exec.Cluster.
func (s *Service) BeforeFlush(w *exec.World, from *session.Session) (err error) {
	t := s.leadership.Load()
	if t == nil || s.Current().Map == nil {
		return nil
	}
	if from.Is(session.SlotImport) { // an import flushes to drop old indexes, before its first key
		return nil
	}
	t.step(w, func(m *shards.Machine) { err = m.Flushing() })
	if err != nil {
		return command.ReplyError(route.ErrSlotMoving)
	}
	return nil
}
