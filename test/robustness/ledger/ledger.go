// Package ledger compares the replies that writers have received with the data that survive a fault.
//
// Each connection has its own numbered keys, and writes each one once. Comparing its history with the data gives five
// counts, which must all be 0:
//
//	lost   a write that was acknowledged and is not there
//	seen   a value that a client has read and that is not there
//	ghost  a write that was refused and is there, or a value that nobody wrote
//	hole   a write that is there although an earlier one of its connection is not
//	torn   a transaction of which only a part is there
//
// A write that got no reply may be present or absent.
package ledger

import (
	"fmt"
	"io"
	"slices"
	"strings"
	"sync/atomic"
	"time"
)

// State is what a client knows about a write.
type State uint8

// The states of a write.
const (
	Unknown State = iota // sent, and never answered
	Acked
	Refused
)

var stateNames = [...]string{Unknown: "unknown", Acked: "acked", Refused: "refused"}

// Write is one entry in the history of a connection: SET of one key, or a
// transaction that sets two.
type Write struct {
	Multi    bool
	State    State
	Sent     time.Duration // since the round began
	Answered time.Duration // 0 if it never was
	there    int           // keys that were found afterwards
}

// History is what one connection did, in the order in which it was sent. Its
// entry i is about the keys of Key(i, …).
type History struct {
	Name   string
	Writes []Write
	Sent   atomic.Int64 // length of Writes, for readers on other goroutines
	Heard  atomic.Int64 // replies to them
}

// Add appends a write, and returns its index.
func (h *History) Add(w Write) int {
	h.Writes = append(h.Writes, w)
	h.Sent.Store(int64(len(h.Writes)))
	return len(h.Writes) - 1
}

// Key is the first or, in a transaction, the second key of write i. What it
// holds follows from its name.
func (h *History) Key(i, part int) string { return fmt.Sprintf("%s:%d:%d", h.Name, i, part) }

// ValueOf is what a key holds once it is written.
func ValueOf(key string) string { return key + strings.Repeat("=", 20+len(key)%40) }

// Keys are those of write i.
func (h *History) Keys(i int) []string {
	if h.Writes[i].Multi {
		return []string{h.Key(i, 0), h.Key(i, 1)}
	}
	return []string{h.Key(i, 0)}
}

// Verdict counts what must not happen, and what was done.
type Verdict struct {
	Acked, Unknown                 int
	Lost, Seen, Ghost, Hole, Torn  int
	first                          string // the first thing that must not happen
	Kills, Present, RefusedReplies int

	// If Forgets is set, only the writes that were acknowledged up to the time Safe must survive. Later ones may be
	// gone, and so may values that were read.
	Forgets bool
	Blind   bool // values that were read may be gone, but no acknowledged write
	Safe    time.Duration
	Ended   time.Duration   // when the fault came
	losses  []time.Duration // per round: time from the oldest lost acknowledged write to the fault
	Damaged int             // snapshots that cannot be loaded
	Last    []*History      // the histories of the last round
}

// Broken is the sum of all that must not happen.
func (v *Verdict) Broken() int { return v.Lost + v.Seen + v.Ghost + v.Hole + v.Torn + v.Damaged }

// String returns the counts.
func (v *Verdict) String() string {
	s := fmt.Sprintf("%d kills, %d acknowledged, %d unknown: lost %d, seen %d, ghost %d, hole %d, torn %d",
		v.Kills, v.Acked, v.Unknown, v.Lost, v.Seen, v.Ghost, v.Hole, v.Torn)
	if len(v.losses) > 0 {
		sorted := slices.Sorted(slices.Values(v.losses))
		s += fmt.Sprintf("; gone from the end: at most %v, median %v", slices.Max(sorted), sorted[len(sorted)/2])
	}
	if v.first != "" {
		s += "; first: " + v.first
	}
	return s
}

// Blame increments one of the counts of v, and describes the first case.
func (v *Verdict) Blame(count *int, what, key string) {
	*count++
	if v.first == "" {
		v.first = what + " " + key
	}
}

// Judge compares the history of one connection with the data: get returns the
// value of a key, and whether there is one.
func (v *Verdict) Judge(h *History, get func(key string) (string, bool)) {
	missing := "" // the first key of this connection that is not there
	for i := range h.Writes {
		w := &h.Writes[i]
		there := 0
		keys := h.Keys(i)
		for _, key := range keys {
			value, found := get(key)
			if found && value != ValueOf(key) {
				v.Blame(&v.Ghost, "a value nobody wrote:", key)
			}
			if found {
				there++
			}
		}
		v.count(w.State)
		w.there = there
		switch {
		case there != 0 && there != len(keys):
			v.Blame(&v.Torn, "torn:", keys[0])
		case there == 0 && w.State == Acked && (!v.Forgets || w.Answered <= v.Safe):
			v.Blame(&v.Lost, "lost:", keys[0])
		case there != 0 && w.State == Refused:
			v.Blame(&v.Ghost, "refused and there:", keys[0])
		case there != 0 && missing != "":
			v.Blame(&v.Hole, "there without "+missing+":", keys[0])
		}
		v.Present += there
		if there == 0 && w.State != Refused && missing == "" {
			missing = keys[0]
		}
	}
}

func (v *Verdict) count(s State) {
	switch s {
	case Acked:
		v.Acked++
	case Refused:
		v.RefusedReplies++
	case Unknown:
		v.Unknown++
	}
}

// JudgeOrder checks that the lost writes of all connections are a suffix of the round: a write that was sent after the
// reply to a lost one must be lost too. It records how long that suffix is.
func (v *Verdict) JudgeOrder(all []*History) {
	oldest, name := v.Ended, ""
	for _, h := range all {
		for i, w := range h.Writes {
			if w.State == Acked && w.there == 0 && w.Answered < oldest {
				oldest, name = w.Answered, h.Key(i, 0)
			}
		}
	}
	v.losses = append(v.losses, v.Ended-oldest)
	if name == "" {
		return
	}
	for _, h := range all {
		for i, w := range h.Writes {
			if w.there > 0 && w.Sent > oldest {
				v.Blame(&v.Hole, "there without the older "+name+":", h.Key(i, 0))
			}
		}
	}
}

// Report writes what all connections did and what was found.
func (v *Verdict) Report(out io.Writer, all []*History) error {
	_, err := fmt.Fprintf(out, "%s\nthe fault came at %v\n", v, v.Ended)
	for _, h := range all {
		for i, w := range h.Writes {
			if err == nil {
				_, err = fmt.Fprintf(out, "%s %s sent %v answered %v found %d of %d\n",
					h.Key(i, 0), stateNames[w.State], w.Sent, w.Answered, w.there, len(h.Keys(i)))
			}
		}
	}
	return err
}

// JudgeSeen checks that what a client has read is still there.
func (v *Verdict) JudgeSeen(keys []string, get func(key string) (string, bool)) {
	for _, key := range keys {
		if _, found := get(key); !found {
			v.Blame(&v.Seen, "read before and gone:", key)
		}
	}
}
