package exec

import (
	"math/bits"

	"sigrun/internal/base/event"
	"sigrun/internal/command"
	"sigrun/internal/storage/keyspace"
	"sigrun/internal/telemetry/stats"
)

// This file locks what the scripts of a request need: some partitions and an interpreter of the loop if they are all
// closed, and otherwise the world.

// ScriptScope collects what the scripts of one request need besides their declared keys.
type ScriptScope struct {
	// Links is set if a script may call a command with the flag command.LinkedKeys.
	Links bool
	// Name and Why describe a script that is open; see stats.StopCount.
	Name, Why string
	// Script is what package script has planned for a request that runs one closed script; see ScriptScopeOf.
	Script any

	keys []keyspace.Key
	text []byte
}

// Add adds a copy of a key.
func (sc *ScriptScope) Add(key []byte) {
	from := len(sc.text)
	sc.text = append(sc.text, key...)
	sc.keys = append(sc.keys, keyspace.KeyOf(sc.text[from:]))
}

func (sc *ScriptScope) reset() {
	const maxKept = 16 << 10
	if cap(sc.text) > maxKept || cap(sc.keys) > maxKept {
		*sc = ScriptScope{}
	}
	sc.Links, sc.Script, sc.keys, sc.text = false, nil, sc.keys[:0], sc.text[:0]
}

// ScriptScopeOf returns the scope of the request c. It stays with the request, also if its loop goes on without it.
func ScriptScopeOf(c *command.Ctx) *ScriptScope { return &workerOf(c).scope }

// InterpretersPerLoop is 2 so that an event loop can still run scripts on other keys while a slow script occupies one
// interpreter. Without a limit, clients could start any number of endless scripts.
const InterpretersPerLoop = 2

// InterpreterOf returns which interpreter runs the closed script of c. Those of one loop have consecutive numbers.
func InterpreterOf(c *command.Ctx) int {
	w := workerOf(c)
	return w.turn.loopIndex*InterpretersPerLoop + bits.TrailingZeros8(w.interpreter)
}

// isClosed adds what the script of a command line needs to w.scope, and picks an interpreter for it. It returns false
// if the script has to stop the world. c is the request.
func (w *worker) isClosed(c *command.Ctx, spec *command.Spec, argv [][]byte) bool {
	if w.engine.Scripts == nil || !w.engine.Scripts.RunsClosed(c, spec, argv, &w.scope) {
		return false
	}
	// Only a request that has left the loop can still be using an interpreter when another one starts.
	idle := bits.TrailingZeros8(^w.loop.interpreters)
	if idle >= InterpretersPerLoop {
		w.scope.Why = "slow scripts occupy the interpreters of its event loop"
		return false
	}
	w.interpreter = 1 << idle
	// Admission has seen only the declared keys. The slot of another one may be on its way to a different node.
	w.admission.Recheck = w.admission.Recheck || len(w.scope.keys) > 0
	return true
}

// lockScript locks the partitions for c, which runs a script.
func (w *worker) lockScript(c *command.Ctx) event.Event {
	scope := &w.scope
	scope.reset()
	if w.isClosed(c, c.Spec, c.Argv) {
		keys := c.Keys
		if len(scope.keys) > 0 {
			keys = append(scope.keys, keys...)
			scope.keys = keys[:len(scope.keys)] // keep the memory
		}
		stall := w.turn.lockFor(command.Write, keys)
		if stall.Exists() || !scope.Links || !w.anyLinks(keys) {
			return stall
		}
		w.tx.Unlock()
		scope.Why = whyLinks
	}
	return w.stopForScript()
}

// computedKeys returns the undeclared keys that a request with scripts has locked for them.
func (w *worker) computedKeys() []keyspace.Key {
	if w.tx.Locks.All() {
		return nil
	}
	return w.scope.keys
}

const whyLinks = "it may rename a value that links to other keys"

// stopForScript stops the world for the script that w.scope describes.
func (w *worker) stopForScript() event.Event {
	return w.stopWorld(stats.Stopper{Cause: stats.StopByScript, Name: w.scope.Name}, w.scope.Why)
}

// anyLinks reports whether one of the keys holds a value that links to other keys, as a time series can. Only the
// values tell, so that cannot be known before their partitions are locked.
func (w *worker) anyLinks(keys []keyspace.Key) bool {
	for _, k := range keys {
		if o, ok := w.tx.LookupRaw(k); ok && o.Class().LinksKeys {
			return true
		}
	}
	return false
}
