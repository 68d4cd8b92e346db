package quorum

import (
	"slices"
	"time"
)

// changes proposes the leader's metadata changes, such as membership changes, one at a time.
//
// A server joins in single steps: the old identity at its address is removed, the new one is added as a learner, and
// it gets a vote when it has caught up. The leader acts only on an identity that it has probed itself.
type changes struct {
	t          *leadership
	queue      []request // only the first request can be in flight
	index      uint64    // log index of the change in flight, or 0
	removes    bool      // the change in flight removes a member
	candidates []Member  // servers that were found at a member's address under another identity
}

// request is a queued metadata change.
type request struct {
	// prepare returns the change, once all earlier ones are committed.
	prepare func(*Metadata) (change, error)
	done    func(error) // nil if nobody waits
	// rollCall, unless 0, delays the request until every member has either responded after this time or counts as down.
	rollCall time.Duration
}

// Add adds addr to the membership. An empty server at that address then joins automatically.
func (n *Node) Add(addr Addr, done func(error)) {
	n.request(request{done: done, prepare: func(meta *Metadata) (change, error) {
		switch _, taken := meta.find(func(m Member) bool { return m.Addr.overlaps(addr) }); {
		case taken:
			return change{}, ErrIsMember
		case len(meta.Members) >= MaxMembers:
			return change{}, ErrTooMany
		}
		return change{Put: &Member{Addr: addr}}, nil
	}})
}

// Remove removes the member with the host and the client port of addr. A member whose machine has just died still
// counts as up, so the leader first waits to hear from all.
func (n *Node) Remove(addr Addr, done func(error)) {
	n.request(request{done: done, rollCall: n.now, prepare: func(meta *Metadata) (change, error) {
		member, ok := meta.memberAt(addr)
		c := change{Remove: &member.Addr}
		switch {
		case !ok:
			return change{}, ErrNotMember
		case member.ID == n.id:
			return change{}, ErrIsLeader
		case !meta.with(c, 0).majority(n.leadership.followers.up):
			return change{}, ErrNoMajority
		}
		return c, nil
	}})
}

// Share changes shared settings or users. It is done when this member has put them into effect.
func (n *Node) Share(shared *Shared, done func(error)) {
	n.request(request{done: done, prepare: func(*Metadata) (change, error) { return change{Shared: shared}, nil }})
}

func (n *Node) request(r request) {
	switch t := n.leadership; {
	case t == nil:
		n.do(Answer{r.done, ErrNotLeader})
	case t.handover != nil:
		n.do(Answer{r.done, ErrHandingOver})
	default:
		t.changes.queue = append(t.changes.queue, r)
	}
}

func (c *changes) idle() bool { return len(c.queue) == 0 }

func (c *changes) advance() {
	if c.index != 0 && c.inEffect() {
		c.answer(nil)
		c.plan()
	}
	for c.index == 0 && !c.idle() && c.t.established && c.t.followers.heardSince(c.queue[0].rollCall) {
		c.propose()
	}
}

// inEffect reports whether the proposal is committed, and this member acts on it even after a restart. Otherwise it
// could wait for the vote of a server that an operator has removed and switched off.
func (c *changes) inEffect() bool {
	n := c.t.n
	return n.committed.index >= c.index && n.log.State().Commit >= c.index && n.data.isConfigured()
}

// holdsEffects reports whether new effects must wait because a member's removal is not yet committed. That member must
// not get later entries. After a crash, the others may not know that the removal was committed, and need its vote. With
// a longer log than theirs it would refuse to vote for them, and would never campaign itself.
func (c *changes) holdsEffects() bool { return c.removes && c.t.n.committed.index < c.index }

// propose proposes the first request, or answers it with an error.
func (c *changes) propose() {
	t, meta := c.t, c.t.n.committed.meta
	next, err := c.queue[0].prepare(meta)
	if err == nil && !meta.majority(t.followers.up) {
		err = ErrNoMajority
	}
	if err != nil {
		c.answer(err)
		return
	}
	var taken bool
	if conf := meta.confChange(next); conf != nil {
		conf.Context = mustJSON(next)
		taken = t.proposed(t.n.raft.node.ProposeConfChange(conf))
	} else {
		taken = t.propose(append([]byte{kindChange}, mustJSON(next)...))
	}
	if !taken {
		c.answer(ErrNotLeader)
		return
	}
	c.index, c.removes = t.lastIndex, next.Remove != nil
}

// answer completes the first queued request with err and removes it.
func (c *changes) answer(err error) {
	if done := c.queue[0].done; done != nil {
		c.t.n.do(Answer{done, err})
	}
	c.queue, c.index = c.queue[1:], 0
}

// abandon fails all queued requests when the leadership ends.
func (c *changes) abandon() {
	if c.index != 0 {
		c.answer(ErrUnknown)
	}
	for !c.idle() {
		c.answer(ErrNotLeader)
	}
}

// found records the ID of the server that a probe found at a member's address. id is 0 if no server there can join.
func (c *changes) found(addr Addr, id ID) {
	c.candidates = slices.DeleteFunc(c.candidates, func(m Member) bool { return m.Addr == addr })
	if id != 0 {
		c.candidates = append(c.candidates, Member{Addr: addr, ID: id})
		c.plan()
	}
}

// plan queues the next change that the group needs, if nothing else is under way.
func (c *changes) plan() {
	t := c.t
	if !c.idle() || !t.established || t.handover != nil || !t.n.committed.meta.majority(t.followers.up) {
		return
	}
	// The founding member must stay the only voter until its writes go through the log.
	if t.n.data.state == standalone {
		return
	}
	for _, planner := range [...]func(*Metadata) *change{c.raiseLevel, c.admit, c.promote, c.form} {
		if next := planner(t.n.committed.meta); next != nil {
			c.queue = append(c.queue, request{prepare: func(*Metadata) (change, error) { return *next, nil }})
			return
		}
	}
}

// admit returns the next change needed to make one of c.candidates a learner, or nil.
func (c *changes) admit(meta *Metadata) *change {
	n := c.t.n
	for _, candidate := range c.candidates {
		present, listed := meta.memberAt(candidate.Addr)
		_, known := meta.member(candidate.ID)
		vacant := listed && !c.t.followers.up(present) && !n.election.isCampaigning(present.ID)
		switch {
		case known || !vacant:
			continue
		case present.ID != 0:
			n.noticef("The server at %s has a new identity. Removing its old one.", present.Addr)
			return &change{Put: &Member{Addr: present.Addr}}
		default:
			n.noticef("The server at %s joins the group.", present.Addr)
			c.found(candidate.Addr, 0)
			return &change{Put: &Member{Addr: present.Addr, ID: candidate.ID}}
		}
	}
	return nil
}

func (c *changes) promote(meta *Metadata) *change {
	for _, m := range meta.Members {
		if !m.Voter && c.t.followers.caughtUp(m) {
			c.t.n.noticef("The member %s has caught up, and gets a vote.", m.Addr)
			m.Voter = true
			return &change{Put: &m}
		}
	}
	return nil
}

func (c *changes) form(meta *Metadata) *change {
	if settled, _ := meta.voters(c.t.followers.settled); meta.Formed || settled < len(meta.Members) {
		return nil
	}
	c.t.n.noticef("All %d members vote. The group has formed.", len(meta.Members))
	return &change{Formed: true}
}
