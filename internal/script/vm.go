package script

import (
	"sync/atomic"

	"sigrun/internal/command"
	"sigrun/internal/config"
	"sigrun/internal/exec"
	"sigrun/internal/script/lua"
	"sigrun/internal/script/lua/stdlib"
	"sigrun/internal/telemetry/stats"
)

// interpreter runs one script at a time. EVAL has one Lua state in it, and functions have another. Anything through
// which scripts could affect each other is read-only.
type interpreter struct {
	runner
	index           int
	eval, functions vm
}

// vm is the Lua state of EVAL or that of functions.
type vm struct {
	state        *lua.State    // nil until it is needed
	deprecated   bool          // the functions of lua-enable-insecure-api are installed
	redisVersion string        // the value of redis.REDIS_VERSION
	immutable    bool          // no script can leave a value in the globals or in a function's environment
	bytes        int           // size of the live Lua values when last measured
	libraries    int           // the most libraries that there have been since, as far as measureWithout knows
	total        *atomic.Int64 // the bytes of this vm and of its counterparts in all interpreters

	// altered is set once a script may have changed how later scripts behave in this state, for example through a cjson
	// setting. If that happens in the common interpreter, all later scripts have to run there, to see the change.
	altered atomic.Bool
}

// close drops the Lua state, and ends the coroutines that functions have kept in it.
func (v *vm) close() {
	if v.state != nil {
		v.state.Close()
	}
	v.total.Add(-int64(v.bytes))
	*v = vm{total: v.total}
}

// closeFunctions drops the Lua states of functions.
func (e *Engine) closeFunctions() {
	for _, in := range e.all {
		in.functions.close()
	}
}

// state returns the Lua state of v, up to date with the settings.
func (e *Engine) state(c *command.Ctx, in *interpreter, v *vm) *lua.State {
	if v.state == nil {
		v.state = in.newState(c, v == &in.eval)
		v.state.LimitName, v.state.SharedLimit, v.state.Available = limitName, &e.memory, available(c)
		v.immutable = v.state.Immutable()
		e.measure(c, in, v)
	}
	v.state.MemoryLimit = limit(c)
	cfg := c.Config
	if now := cfg.String(config.RedisVersion); now != v.redisVersion {
		setRedisVersion(v.state, now)
		v.redisVersion = now
	}
	if on := cfg.Bool(config.LuaEnableInsecureAPI); on != v.deprecated {
		stdlib.SetDeprecated(v.state, on)
		v.deprecated, v.immutable = on, false // environments set by setfenv remain after it is disabled
	}
	return v.state
}

// settle is called after Lua code has run in v. It updates v.altered, and measures the live memory again if scripts
// have allocated enough to matter. The allocated amount says little by itself, because most of it is garbage when a
// script ends.
func (e *Engine) settle(c *command.Ctx, in *interpreter, v *vm) {
	if v.state == nil {
		return
	}
	if v.state.Reconfigured || !v.immutable {
		v.altered.Store(true)
	}
	if v.state.Unsettled() {
		e.measure(c, in, v)
	}
}

// measureWithout is called after l has been deleted. Measuring visits all libraries, so among many it waits until a
// sixteenth of them are gone. Coroutines do not wait, because only a measurement ends them.
func (e *Engine) measureWithout(c *command.Ctx, l *library) {
	v, left := &e.common.functions, len(e.registry.libraries)
	v.libraries = max(v.libraries, left+1)
	if l.coroutines || 16*(v.libraries-left) >= v.libraries {
		e.measure(c, e.common, v)
	}
}

func (e *Engine) measure(c *command.Ctx, in *interpreter, v *vm) {
	var roots []lua.Value
	if v == &in.functions {
		for _, f := range e.registry.functions {
			roots = append(roots, f.fns[in.index])
		}
	}
	before := v.bytes
	v.bytes, v.libraries = v.state.Settle(roots...), len(e.registry.libraries)
	v.total.Add(int64(v.bytes - before))
	e.count(c)
}

// count publishes the scripting statistics for INFO, and the bytes that count toward maxmemory.
func (e *Engine) count(c *command.Ctx) { e.publishCounts(exec.EngineOf(c).Host) }

func (e *Engine) publishCounts(host *stats.Host) {
	e.cache.mu.Lock()
	defer e.cache.mu.Unlock()
	st := &host.Scripts
	st.Cached.Store(e.cache.count)
	st.CachedBytes.Store(e.cache.bytes)
	st.EvalBytes.Store(e.evalBytes.Load() + e.cache.compiled)
	st.Libraries.Store(int64(len(e.registry.libraries)))
	st.LibraryBytes.Store(e.registry.bytes)
	st.Functions.Store(int64(len(e.registry.functions)))
	st.FunctionBytes.Store(e.functionBytes.Load())
	host.Meter.SetScripts(e.cache.bytes + e.registry.bytes)
}
