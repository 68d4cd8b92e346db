package stats

import (
	"cmp"
	"maps"
	"slices"
	"sync"
	"time"
)

// StopCause is a kind of work that stops the world, so that no other core runs a command meanwhile.
type StopCause uint8

// The values of StopCause.
const (
	StopByScript      StopCause = iota // an open script or function, also in a transaction
	StopByTransaction                  // a transaction with a command that may reach keys which it does not name
	StopByCommand                      // a single command, such as KEYS
	StopByReport                       // INFO and the like, which do not wait for slow commands
	StopByServer                       // the server's own work, such as the start of a snapshot
	StopCauses
)

// String returns the word that INFO shows.
func (c StopCause) String() string {
	return [...]string{"script", "transaction", "command", "report", "server"}[c]
}

// Stopper is who stops the world.
type Stopper struct {
	Cause StopCause
	Name  string // of the command or the function, or the script's SHA1 digest; only of characters that INFO can show
}

// StopCount is what one Stopper has done.
type StopCount struct {
	Stopper
	Count int64
	Time  time.Duration
	Why   string // why the script was open the last time; it has neither commas nor equals signs
}

// Stops counts the stops of the world that clients cause. It is safe for concurrent use. The zero value is ready.
type Stops struct {
	mu      sync.Mutex
	byCause [StopCauses]int64
	named   map[Stopper]*StopCount
}

// maxStoppers is how many stoppers are told apart. Clients can send any number of scripts.
const maxStoppers = 64

// Count counts a stop that has just begun. If there is no room for who, it takes the place of the cheapest other.
func (s *Stops) Count(who Stopper, why string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.byCause[who.Cause]++
	n := s.named[who]
	if n == nil {
		if s.named == nil {
			s.named = map[Stopper]*StopCount{}
		}
		if len(s.named) == maxStoppers {
			delete(s.named, s.cheapest())
		}
		n = &StopCount{Stopper: who}
		s.named[who] = n
	}
	n.Count++
	n.Why = why
}

func (s *Stops) cheapest() Stopper {
	var least *StopCount
	for _, n := range s.named {
		if least == nil || dearestFirst(n, least) > 0 {
			least = n
		}
	}
	return least.Stopper
}

func dearestFirst(a, b *StopCount) int {
	return cmp.Or(cmp.Compare(b.Time, a.Time), cmp.Compare(a.Name, b.Name), cmp.Compare(a.Cause, b.Cause))
}

// Took adds the duration of a stop that has been counted.
func (s *Stops) Took(who Stopper, d time.Duration) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if n := s.named[who]; n != nil {
		n.Time += d
	}
}

// Read returns the counts by cause, and the stoppers with the longest time first. all is the number of all stops,
// including the server's own.
func (s *Stops) Read(all int64) (byCause [StopCauses]int64, named []StopCount) {
	s.mu.Lock()
	defer s.mu.Unlock()
	byCause = s.byCause
	for _, n := range byCause {
		all -= n
	}
	byCause[StopByServer] = max(all, 0)
	for _, n := range slices.SortedFunc(maps.Values(s.named), dearestFirst) {
		named = append(named, *n)
	}
	return byCause, named
}

// Reset sets all counts to zero.
func (s *Stops) Reset() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.byCause, s.named = [StopCauses]int64{}, nil
}
