package quorum

import (
	"errors"
	"slices"
	"strconv"

	"sigrun/internal/quorum"
	"sigrun/test/sim"
)

// operator makes requests, and remembers what their answers promise.
type operator struct {
	g           *group
	lostDisk    bool     // the group has not been seen healthy since
	lossPlanned bool     // one is about to be destroyed
	survivor    *machine // the machine that was told to recover
	survived    []byte   // what it showed then
}

// seat is what the operator knows about the membership of one machine.
type seat struct {
	taken   bool
	term    uint64   // the term of the last membership request
	refused bool     // the last request was refused
	asking  *process // has yet to answer it
	unsure  bool     // the request's outcome is unknown until a later leader begins
}

func (s *seat) abandon(p *process) {
	if s.asking == p {
		s.asking, s.unsure = nil, true
	}
}

func (s *seat) settled() bool { return s.asking == nil && !s.unsure }

func (op *operator) seatsSettled() bool {
	return !slices.ContainsFunc(op.g.machines, func(m *machine) bool { return !m.seat.settled() })
}

// checkSeats compares the members that the leader of a term has with the answers so far.
func (op *operator) checkSeats(leader *process, term uint64) {
	members := leader.node.Status().Members
	for _, m := range op.g.machines {
		s := &m.seat
		isMember := slices.ContainsFunc(members, func(o quorum.MemberStatus) bool { return o.Addr == m.addr })
		switch {
		case s.asking != nil || term < s.term:
		case s.unsure:
			s.taken, s.unsure = isMember, term == s.term
		case isMember != s.taken && s.refused:
			op.g.w.Failf(refusalsAreVoid, "%v is a member: %v", m, isMember)
		case isMember != s.taken:
			op.g.w.Failf(answersHold, "%v is a member: %v", m, isMember)
		}
	}
}

// changeSeat asks p to add or to remove m. done may be nil.
func (op *operator) changeSeat(p *process, m *machine, add bool, done func(error)) {
	s := &m.seat
	s.asking = p
	request, event := p.node.Remove, "member removed"
	if add {
		request, event = p.node.Add, "member added"
		m.listed, m.retired = true, false
		m.start()
	}
	p.ask(func() {
		op.g.w.Logf("=== %v is asked for: %v, %s", p.m, m, event)
		s.term = max(s.term, p.node.Hello().Term)
		request(m.addr, func(err error) {
			op.g.w.Logf("%v answers about %v: %v", p.m, m, err)
			s.asking, s.unsure, s.refused = nil, errors.Is(err, quorum.ErrUnknown), err != nil
			if err == nil {
				s.taken = add
				op.g.count(p.m, event)
			}
			if done != nil {
				done(err)
			}
		})
	})
}

func (op *operator) add(p *process) {
	m := sim.Pick(op.g.w, op.g.machines...)
	// Before the founding, a longer list would keep the servers apart.
	if m.seat.settled() && len(op.g.oracle.histories) > 0 {
		op.changeSeat(p, m, true, nil)
	}
}

// remove may switch the machine off for good, once it is told that the group no longer needs it.
func (op *operator) remove(p *process) {
	g := op.g
	m := sim.Pick(g.w, g.listed()...)
	staying := g.where(func(o *machine) bool { return o != m && o.seat.taken && !o.flaky })
	if !op.seatsSettled() || !op.allDisksSound() || len(staying) == 0 {
		return
	}
	op.changeSeat(p, m, false, func(err error) {
		if err == nil && g.w.OneIn(2) {
			m.retired = true
			g.w.After(0, func() { m.kill(0) })
		}
	})
}

func (op *operator) share(p *process) {
	o := &op.g.oracle
	s := &share{name: strconv.Itoa(op.g.units) + "." + strconv.Itoa(len(o.shares))}
	o.shares = append(o.shares, s)
	p.ask(func() {
		term := p.node.Hello().Term
		p.node.Share(&quorum.Shared{Settings: map[string][]byte{s.name: {1}}}, func(err error) {
			op.g.w.Logf("%v answers about the setting %s: %v", p.m, s.name, err)
			s.refused = err != nil && !errors.Is(err, quorum.ErrUnknown)
			if err == nil {
				s.term = term
				o.checkShares(&p.data, term)
				op.g.count(p.m, "setting shared")
			}
		})
	})
}

func (op *operator) handOver(p *process) {
	to := sim.Pick(op.g.w, quorum.Addr{}, sim.Pick(op.g.w, op.g.machines...).addr)
	p.ask(func() { p.node.HandOver(to, func(error) {}, nil) })
}

func (op *operator) askForSnapshot(p *process) { p.ask(p.node.Snapshot) }

// allDisksSound reports whether the group has made up for all disks that were destroyed.
func (op *operator) allDisksSound() bool {
	hasDamage := slices.ContainsFunc(op.g.machines, func(m *machine) bool { return m.disk.damaged })
	if op.lostDisk && !op.lossPlanned && !hasDamage && op.g.healthy() {
		op.lostDisk = false
	}
	return !op.lostDisk
}

func (op *operator) recover(p *process) {
	p.ask(func() {
		op.survivor = p.m
		if p.data.visible && !p.data.recovering {
			op.survived = p.data.bytes
		}
		was := p.data.recovering
		p.data.recovering = true
		p.node.Recover(func(err error) {
			op.g.w.Logf("%v answers about the recovery: %v", p.m, err)
			if err != nil {
				p.data.recovering = was
			}
		})
	})
}

// forgetOldGroup drops the promises that a recovery ends.
func (op *operator) forgetOldGroup() {
	op.survivor, op.g.oracle.shares = nil, nil
	for _, m := range op.g.machines {
		m.seat = seat{unsure: true}
	}
}
