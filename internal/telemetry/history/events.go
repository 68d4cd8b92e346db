package history

import (
	"cmp"
	"slices"
	"strings"
	"sync"

	"sigrun/internal/base/ring"
)

// Kind is a kind of event, as HISTORY EVENTS names it.
type Kind string

// The kinds of events.
const (
	Start         Kind = "start"
	Save          Kind = "save"
	AOFRewrite    Kind = "aof-rewrite"
	FullSync      Kind = "full-sync"
	Unreplicated  Kind = "unreplicated-writes"
	Role          Kind = "role"
	ConfigSet     Kind = "config-set"
	ConfigRewrite Kind = "config-rewrite"
	ACLChange     Kind = "acl-change"
	ACLSave       Kind = "acl-save"
	Flush         Kind = "flush"
)

// Event is something that may explain a change in the samples.
type Event struct {
	Time   int64 // Unix seconds
	Kind   Kind
	Detail string // never a key, a value or a secret

	number uint64
}

const (
	keptEvents = 128 // per kind, so that frequent saves do not push out a failover
	maxDetail  = 160 // bytes
)

// Events keeps the latest events. It is safe for concurrent use. The zero value is empty.
type Events struct {
	mu     sync.Mutex
	byKind map[Kind]*ring.Buffer[Event]
	count  uint64
}

// Add records an event at a time in Unix seconds. It cuts a long detail.
func (e *Events) Add(time int64, kind Kind, detail string) {
	e.mu.Lock()
	defer e.mu.Unlock()
	if e.byKind == nil {
		e.byKind = map[Kind]*ring.Buffer[Event]{}
	}
	if e.byKind[kind] == nil {
		e.byKind[kind] = new(ring.Buffer[Event])
	}
	e.count++
	detail = strings.Clone(detail[:min(len(detail), maxDetail)])
	e.byKind[kind].Push(Event{Time: time, Kind: kind, Detail: detail, number: e.count}, keptEvents)
}

// In returns the events of a window in the order in which they happened.
func (e *Events) In(w Window) (events []Event) {
	e.mu.Lock()
	defer e.mu.Unlock()
	for _, kept := range e.byKind {
		for i := range kept.Len() {
			if event := kept.At(i); event.Time > w.From && event.Time <= w.To {
				events = append(events, *event)
			}
		}
	}
	slices.SortFunc(events, func(a, b Event) int { return cmp.Compare(a.number, b.number) })
	return events
}
