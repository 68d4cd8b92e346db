// Package window turns the input of a tick into requests, a few dozen at a time.
//
// Running one command after the other would take one cache miss after the other.
// A window therefore parses its requests, looks up their commands and hashes their
// keys first. It then prefetches buckets, records and elements while earlier
// requests run, so the misses overlap.
package window

import (
	"bytes"

	"sigrun/internal/command"
	"sigrun/internal/exec/limits"
	"sigrun/internal/exec/session"
	"sigrun/internal/net/netio"
	"sigrun/internal/net/resp"
	"sigrun/internal/storage/keyspace"
)

// A window ends at maxRequests or maxKeys. That is enough for cache misses to overlap,
// and few enough for prefetched lines to stay in the first-level cache.
const (
	maxRequests = 64
	maxKeys     = 128
)

// Request is a parsed command line that waits for its turn.
type Request struct {
	Session    *session.Session
	Spec       *command.Spec // the command or container that it names; nil if unknown
	Err        error         // a protocol error in place of a command
	Start, End int           // its offsets in the connection's input
	Hashed     bool          // Window.Keys has all of its keys

	firstArg, argCount int32
	firstKey, keyCount int32
	element            keyspace.Hint
}

// Window is the requests that a worker runs next. Their arguments are views of the
// connections' input, valid until the next Fill.
type Window struct {
	Keyspace       *keyspace.Keyspace
	SlotPrefetcher keyspace.SlotPrefetcher
	Table          *command.Table
	Guard          *limits.Guard
	Requests       []Request

	args     [][]byte
	keys     []keyspace.Key
	inline   []byte // copies of inline requests
	running  int    // index of the request that runs
	prefetch prefetcher
	finder   command.KeyFinder

	lastName []byte
	lastSpec *command.Spec
}

// Argv returns the command line of r.
func (w *Window) Argv(r *Request) [][]byte { return w.args[r.firstArg : r.firstArg+r.argCount] }

// Keys returns the keys of r that are hashed already.
func (w *Window) Keys(r *Request) []keyspace.Key { return w.keys[r.firstKey : r.firstKey+r.keyCount] }

// Fill replaces the window with the next requests of the ready connections, and starts
// to prefetch their keys. maxBulk is the longest argument allowed, in bytes. Fill
// returns the connections that may have more requests.
func (w *Window) Fill(ready []*netio.Conn, maxBulk int) []*netio.Conn {
	w.Clear()
	for len(ready) > 0 && w.parse(session.Of(ready[0]), maxBulk) {
		ready = ready[1:]
	}
	w.Prefetch()
	return ready
}

// Clear empties the window.
func (w *Window) Clear() {
	w.Requests, w.args, w.inline, w.keys = w.Requests[:0], w.args[:0], w.inline[:0], w.keys[:0]
	w.prefetch.reset()
}

// Full reports whether the window has to end.
func (w *Window) Full() bool { return len(w.Requests) == maxRequests || len(w.keys) >= maxKeys }

// Add appends a request that was parsed elsewhere. spec may be nil. Clear, Add and Prefetch
// together take the place of Fill.
func (w *Window) Add(s *session.Session, spec *command.Spec, argv [][]byte) {
	w.args = append(w.args, argv...)
	w.add(s, spec, len(w.args)-len(argv), 0)
}

// parse adds the requests of s. It returns false if the window has to end first.
func (w *Window) parse(s *session.Session, maxBulk int) (done bool) {
	in := &s.Input
	maxBulk = s.Limit(maxBulk)
	for !s.Is(session.Stopped) {
		lim := resp.Limits{MaxBulk: maxBulk, Unauthenticated: !s.LoggedIn()}
		firstArg, start := len(w.args), in.Parsed
		args, n, err := in.Parser.Next(w.copyIfInline(s.Conn.In[start:]), w.args, lim)
		w.args = args
		in.Parsed += n
		if err != nil {
			w.grow(s, start).Err = err
			break
		}
		if len(args) == firstArg {
			if n > 0 && in.Parsed < len(s.Conn.In) {
				continue // an empty line
			}
			w.Guard.AwaitInput(s)
			break
		}
		w.Guard.CheckRequest(s, args[firstArg:], n)
		if s.Is(session.Closing) {
			break
		}
		w.add(s, w.lookup(args[firstArg]), firstArg, start)
		// This request may log the client in, which changes the limits for the next one.
		if w.Full() || lim.Unauthenticated {
			return false
		}
	}
	return true
}

// copyIfInline returns in, or a copy of its first line if that is an inline request.
// The parser unquotes such a line in place, and a request that starts again is parsed again.
func (w *Window) copyIfInline(in []byte) []byte {
	if len(in) == 0 || in[0] == '*' {
		return in
	}
	end := bytes.IndexByte(in, '\n') + 1
	if end == 0 {
		return in
	}
	at := len(w.inline)
	w.inline = append(w.inline, in[:end]...)
	return w.inline[at:len(w.inline):len(w.inline)]
}

// add appends the request that s has just parsed, and hashes its keys.
func (w *Window) add(s *session.Session, spec *command.Spec, firstArg, start int) {
	argv := w.args[firstArg:]
	r := w.grow(s, start)
	r.firstArg, r.argCount = int32(firstArg), int32(len(argv))
	if spec == nil && s.Is(session.Shard) { // it does not know of rename-command
		spec = w.Table.LookupReplayed(argv[0])
	}
	r.Spec = spec
	if spec == nil {
		return
	}
	r.firstKey = int32(len(w.keys))
	w.keys, r.Hashed = r.Spec.AppendSimpleKeys(w.keys, argv)
	r.Hashed = r.Hashed && len(r.Spec.Sub) == 0
	if r.runsScript() && spec.ArityOK(len(argv)) {
		w.keys, r.Hashed = w.finder.Append(w.keys, spec, argv), true
	}
	r.keyCount = int32(len(w.keys)) - r.firstKey
	w.SlotPrefetcher.Add(s.DB, w.keys[r.firstKey:])
	if r.looksIntoValue() {
		w.prefetch.hasElements = true
	}
}

// grow appends an empty request. The caller fills it in place, because copying a struct
// that was just written field by field stalls the processor.
func (w *Window) grow(s *session.Session, start int) *Request {
	n := len(w.Requests)
	if n < cap(w.Requests) {
		w.Requests = w.Requests[:n+1]
	} else {
		w.Requests = append(w.Requests, Request{})
	}
	r := &w.Requests[n]
	*r = Request{Session: s, Start: start, End: s.Input.Parsed}
	return r
}

// maxName is longer than the name of any command.
const maxName = 64

// lookup finds a command. Most requests name the same one as the request before.
func (w *Window) lookup(name []byte) *command.Spec {
	if string(name) == string(w.lastName) {
		return w.lastSpec
	}
	spec := w.Table.Lookup(name)
	if len(name) <= maxName {
		w.lastName, w.lastSpec = append(w.lastName[:0], name...), spec
	}
	return spec
}

// Following returns the requests after the one that runs.
func (w *Window) Following() []Request { return w.Requests[w.running+1:] }

// DropWaiting removes the requests that have not run yet. Their sessions will parse them again.
func (w *Window) DropWaiting() {
	for _, r := range w.Requests[w.running+1:] {
		r.Session.Rewind(r.Start)
	}
	w.Requests = w.Requests[:w.running+1]
}

// maxKept is how many arguments and keys a window keeps room for between ticks.
const maxKept = 16 << 10

// Trim frees the room that a huge request needed.
func (w *Window) Trim() {
	w.finder.Trim()
	if cap(w.args) > maxKept {
		w.args = nil
	}
	if cap(w.keys) > maxKept {
		w.keys, w.prefetch.places = nil, nil
	}
	if cap(w.inline) > maxKept {
		w.inline = nil
	}
}
