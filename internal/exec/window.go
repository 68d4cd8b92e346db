package exec

import (
	"bytes"

	"sigrun/internal/command"
	"sigrun/internal/exec/session"
	"sigrun/internal/net/netio"
	"sigrun/internal/net/resp"
	"sigrun/internal/storage/keyspace"
)

// This file turns the input of a tick into requests, a few dozen at a time.
//
// Running one command after the other would take one cache miss after the other.
// A window therefore parses its requests, looks up their commands and hashes their
// keys first. It then prefetches buckets, records and elements while earlier
// requests run, so the misses overlap.

// A window ends when it reaches one of these limits. That is enough for cache misses to overlap,
// and few enough for prefetched lines to stay in the first-level cache.
const (
	maxWindowRequests = 64
	maxWindowKeys     = 128
	maxWindowArgs     = 2048 // or a pipeline of long requests would outgrow maxKeptArgs, and allocate in each tick
)

// request is a parsed command line in a window.
type request struct {
	session    *session.Session
	spec       *command.Spec // the top-level command named by argv[0]; nil if unknown
	err        error         // a protocol error in place of a command
	start, end int           // the request's byte range in the connection's input
	hashed     bool          // window.keysOf returns all of the request's keys
	skipped    bool          // the request was too large, and its arguments are gone

	firstArg, argCount int32
	firstKey, keyCount int32
	element            elementHint
}

// window is the requests that a worker runs next. Their arguments are views of the
// connections' input, valid until the next fill.
type window struct {
	keyspace       *keyspace.Keyspace
	slotPrefetcher keyspace.SlotPrefetcher
	table          *command.Table
	limits         *clientLimits
	requests       []request

	args     [][]byte
	keys     []keyspace.Key
	inline   []byte // copies of inline requests
	running  int    // index of the request that runs
	prefetch prefetcher
	finder   command.KeyFinder

	lastName []byte
	lastSpec *command.Spec
}

// argvOf returns the command line of r.
func (win *window) argvOf(r *request) [][]byte { return win.args[r.firstArg : r.firstArg+r.argCount] }

// keysOf returns the keys of r that are hashed already.
func (win *window) keysOf(r *request) []keyspace.Key {
	return win.keys[r.firstKey : r.firstKey+r.keyCount]
}

// Len implements measure.Window.
func (win *window) Len() int { return len(win.requests) }

// Request implements measure.Window.
func (win *window) Request(i int) (*session.Session, *command.Spec, int, []keyspace.Key) {
	r := &win.requests[i]
	return r.session, r.spec, int(r.argCount), win.keysOf(r)
}

// fill replaces the window with the next requests of the ready connections, and starts to prefetch their keys. maxBulk
// is the longest argument allowed, in bytes. It returns the connections that may have more requests.
func (win *window) fill(ready []*netio.Conn, maxBulk int) []*netio.Conn {
	win.clear()
	for len(ready) > 0 && win.parse(session.Of(ready[0]), maxBulk) {
		ready = ready[1:]
	}
	win.prefetchBuckets()
	return ready
}

// clear empties the window.
func (win *window) clear() {
	win.requests, win.args, win.inline, win.keys = win.requests[:0], win.args[:0], win.inline[:0], win.keys[:0]
	win.prefetch.reset()
}

// full reports whether the window has reached its limit of requests, keys or arguments.
func (win *window) full() bool {
	return len(win.requests) == maxWindowRequests || len(win.keys) >= maxWindowKeys || len(win.args) >= maxWindowArgs
}

// addParsed appends a request that was parsed elsewhere. spec may be nil. Apply workers call clear, addParsed and
// prefetchBuckets in place of fill.
func (win *window) addParsed(s *session.Session, spec *command.Spec, argv [][]byte) {
	win.args = append(win.args, argv...)
	win.add(s, spec, len(win.args)-len(argv), 0)
}

// parse adds the requests of s. It returns false if the window has to end first.
func (win *window) parse(s *session.Session, maxBulk int) (done bool) {
	in := &s.Input
	maxBulk = s.Limit(maxBulk)
	for !s.Is(session.Stopped) {
		lim := resp.Limits{MaxBulk: maxBulk, Unauthenticated: !s.LoggedIn()}
		if in.Skipper != nil {
			return win.skip(s, lim)
		}
		firstArg, start := len(win.args), in.Parsed
		args, n, err := in.Parser.Next(win.copyIfInline(s.Conn.In[start:]), win.args, lim)
		win.args = args
		in.Parsed += n
		if err != nil {
			win.grow(s, start).err = err
			break
		}
		if len(args) == firstArg {
			if n > 0 && in.Parsed < len(s.Conn.In) {
				continue // an empty line
			}
			if !awaitsTooMuch(s) {
				win.limits.awaitInput(s)
				break
			}
			if len(win.requests) > 0 {
				return false // skipping cannot be undone, so the earlier requests have to run first
			}
			in.Skipper = in.Parser.Skip()
			continue
		}
		if n > largeInput {
			win.limits.checkLargeRequest(s, args[firstArg:])
		}
		if s.Is(session.Closing) {
			break
		}
		win.add(s, win.lookup(args[firstArg]), firstArg, start)
		// This request may log the client in, which changes the limits for the next one.
		if win.full() || lim.Unauthenticated {
			return false
		}
	}
	return true
}

// copyIfInline returns in, or a copy of its first line if that is an inline request.
// The parser unquotes such a line in place, and a request that starts again is parsed again.
func (win *window) copyIfInline(in []byte) []byte {
	if len(in) == 0 || in[0] == '*' {
		return in
	}
	end := bytes.IndexByte(in, '\n') + 1
	if end == 0 {
		return in
	}
	at := len(win.inline)
	win.inline = append(win.inline, in[:end]...)
	return win.inline[at:len(win.inline):len(win.inline)]
}

// add appends the request that s has just parsed, and hashes its keys.
func (win *window) add(s *session.Session, spec *command.Spec, firstArg, start int) {
	argv := win.args[firstArg:]
	r := win.grow(s, start)
	r.firstArg, r.argCount = int32(firstArg), int32(len(argv))
	if spec == nil && s.Is(session.Shard) { // other shards use the names from before rename-command
		spec = win.table.LookupReplayed(argv[0])
	}
	r.spec = spec
	if spec == nil {
		return
	}
	r.firstKey = int32(len(win.keys))
	win.keys, r.hashed = r.spec.AppendSimpleKeys(win.keys, argv)
	r.hashed = r.hashed && len(r.spec.Sub) == 0
	if spec.RunsScript() && spec.ArityOK(len(argv)) { // a script mostly uses the keys that it declares
		win.keys, r.hashed = win.finder.Append(win.keys, spec, argv), true
	}
	r.keyCount = int32(len(win.keys)) - r.firstKey
	win.slotPrefetcher.Add(s.DB, win.keys[r.firstKey:])
	if r.looksIntoValue() {
		win.prefetch.hasElements = true
	}
}

// grow appends an empty request. The caller fills it in place, because copying a struct
// that was just written field by field stalls the processor.
func (win *window) grow(s *session.Session, start int) *request {
	n := len(win.requests)
	if n < cap(win.requests) {
		win.requests = win.requests[:n+1]
	} else {
		win.requests = append(win.requests, request{})
	}
	r := &win.requests[n]
	*r = request{session: s, start: start, end: s.Input.Parsed}
	return r
}

// maxCommandName is longer than the name of any command.
const maxCommandName = 64

// lookup finds a command. Most requests name the same one as the request before.
func (win *window) lookup(name []byte) *command.Spec {
	if string(name) == string(win.lastName) {
		return win.lastSpec
	}
	spec := win.table.Lookup(name)
	if len(name) <= maxCommandName {
		win.lastName, win.lastSpec = append(win.lastName[:0], name...), spec
	}
	return spec
}

// following returns the requests after the one that runs.
func (win *window) following() []request { return win.requests[win.running+1:] }

// onlyReadsFollow reports whether more requests of s follow the one that runs, and none of them may change a key. A
// change would have to copy a string that is pinned.
func (win *window) onlyReadsFollow(s *session.Session) bool {
	next := win.running + 1
	for ; next < len(win.requests) && win.requests[next].session == s; next++ {
		if spec := win.requests[next].spec; spec == nil || spec.UsesData() && !spec.Is(command.ReadOnly) {
			return false
		}
	}
	return next > win.running+1
}

// dropWaiting removes the requests that have not run yet. Their sessions will parse them again.
func (win *window) dropWaiting() {
	for _, r := range win.following() {
		r.session.Rewind(r.start)
	}
	win.requests = win.requests[:win.running+1]
}

// maxKeptArgs is the largest size, in elements, of the buffers that a worker keeps for its next requests.
const maxKeptArgs = 16 << 10

// trim frees the buffers that a huge request has grown.
func (win *window) trim() {
	win.finder.Trim()
	if cap(win.args) > maxKeptArgs {
		win.args = nil
	}
	if cap(win.keys) > maxKeptArgs {
		win.keys, win.prefetch.hints = nil, nil
	}
	if cap(win.inline) > maxKeptArgs {
		win.inline = nil
	}
}
