package quorum

import (
	"fmt"
	"hash/crc32"
	"slices"
)

// Raft assumes that no member forgets anything. One that comes back from an old copy of its folder has forgotten its
// votes and entries, and can help to elect a leader that lacks committed writes, even for a term that was won before.
// The members that have those writes then have another history than the rest, which the library does not notice.
//
// So each leader marks its term with a random number, and the members compare their lists of terms, as those of
// PostgreSQL compare timelines. Members whose histories have forked ignore each other. The side with a majority goes
// on. A member of the other side keeps its files for the operator, and joins again as a new member.

// maxTerms is the maximum number of terms in a History. An older fork goes unnoticed.
const maxTerms = 64

// Term is one leader's part of the log.
type Term struct {
	Number uint64
	First  uint64 // the index of its first entry
	// Mark is a random number that the leader logs before any effects of the term. It is 0 until that entry.
	Mark uint64 `json:",omitempty"`
}

// History is the latest terms of a log, oldest first, up to a committed index. Nobody may change Terms.
type History struct {
	Terms []Term
	Index uint64
}

func (p *position) history() History { return History{Terms: p.terms, Index: p.index} }

// beginTerm appends the current term to p.terms. Like markTerm it copies the slice, because positions share it.
func (p *position) beginTerm() {
	kept := p.terms[max(len(p.terms)+1-maxTerms, 0):]
	p.terms = slices.Concat(kept, []Term{{Number: p.term, First: p.index}})
}

func (p *position) markTerm(mark uint64) {
	if last := len(p.terms) - 1; last >= 0 {
		p.terms = slices.Clone(p.terms)
		p.terms[last].Mark = mark
	}
}

// digest returns a checksum of h.Terms.
func (h History) digest() uint32 { return crc32.ChecksumIEEE(fmt.Append(nil, h.Terms)) }

// forksFrom reports whether two histories differ within the range of indexes that both cover.
func (h History) forksFrom(other History) bool {
	if len(h.Terms) == 0 || len(other.Terms) == 0 {
		return false
	}
	from, to := max(h.Terms[0].First, other.Terms[0].First), min(h.Index, other.Index)
	inCommon := func(terms []Term) []Term {
		return slices.DeleteFunc(slices.Clone(terms), func(t Term) bool { return t.First < from || t.First > to })
	}
	return !slices.EqualFunc(inCommon(h.Terms), inCommon(other.Terms), func(a, b Term) bool {
		marksAgree := a.Mark == b.Mark || a.Mark == 0 || b.Mark == 0
		return a.Number == b.Number && a.First == b.First && marksAgree
	})
}

// forks tracks the members whose committed history has diverged from this member's.
type forks struct {
	n       *Node
	members []ID // members whose history has diverged
}

func (f *forks) separates(id ID) bool { return slices.Contains(f.members, id) }

// compare checks the history of a leader or a candidate. If it has diverged from ours, the sender is ignored from now
// on.
func (f *forks) compare(from Envelope, h History) {
	n := f.n
	if f.separates(from.From) || !n.committed.history().forksFrom(h) {
		return
	}
	n.warnf("Ignoring %s because its committed writes differ from this member's. A member was started from an old "+
		"copy of its quorum directory.", from.FromAddr)
	f.members = append(f.members, from.From)
	if n.raft.leader == from.From {
		n.election.expire()
	}
}

// yieldToMajority handles a report from a leader whose history has diverged, and gives up this member's log if a
// majority follows that leader. A member that the report lists as up has answered that leader, and so shares its
// history.
func (f *forks) yieldToMajority(r *Report) {
	n := f.n
	voters, following := 0, 0
	for _, m := range r.Members {
		if m.Voter {
			voters++
		}
		if m.Voter && m.Up && m.ID != n.id {
			following++
		}
	}
	if r.Serving && 2*following > voters {
		f.giveUp()
	}
}

// giveUp keeps this member's files for the operator, and joins the group as a new member.
func (f *forks) giveUp() {
	f.n.repairs.keepAndRejoin("forked", "The group has lost writes that this member had because a member was started "+
		"from an old copy of its quorum directory.")
}

// problem tells the operator about a fork, or returns "".
func (f *forks) problem() string {
	if len(f.members) > 0 && f.n.Conditions().Leader.ID == 0 {
		return "The members have committed different writes because one was started from an old copy of its quorum " +
			"directory. Start all members that are down. The majority then continues and the others keep their old " +
			"files. If the missing members are permanently lost then choose one member to keep. Stop the others and " +
			"run QUORUM RECOVER ACCEPT-DATA-LOSS on the chosen member."
	}
	return ""
}
