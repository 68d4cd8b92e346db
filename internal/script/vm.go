package script

import (
	"sigrun/internal/command"
	"sigrun/internal/config"
	"sigrun/internal/exec"
	"sigrun/internal/script/lua"
	"sigrun/internal/script/lua/stdlib"
	"sigrun/internal/telemetry/stats"
)

// vm is the Lua state of EVAL or that of functions.
type vm struct {
	state        *lua.State // nil until it is needed
	deprecated   bool       // it has the functions of lua-enable-insecure-api
	redisVersion string     // that its scripts see
	immutable    bool       // no script can leave a value in its globals, or in the environment of a function
	bytes        int        // that its values took when they were last measured
}

// close drops the Lua state, and ends the coroutines that functions have kept in it.
func (v *vm) close() {
	if v.state != nil {
		v.state.Close()
	}
	*v = vm{}
}

// state returns the Lua state of v, up to date with the settings.
func (e *Engine) state(c *command.Ctx, v *vm) *lua.State {
	if v.state == nil {
		v.state = e.runner.newState(c, v == &e.eval)
		v.state.LimitName = limitName
		v.immutable = v.state.Immutable()
		e.measure(c, v)
	}
	v.state.MemoryLimit = limit(c)
	cfg := exec.EngineOf(c).Config
	if now := cfg.String(config.RedisVersion); now != v.redisVersion {
		setRedisVersion(v.state, now)
		v.redisVersion = now
	}
	if on := cfg.Bool(config.LuaEnableInsecureAPI); on != v.deprecated {
		stdlib.SetDeprecated(v.state, on)
		v.deprecated, v.immutable = on, false // what setfenv has set stays when setfenv is gone
	}
	return v.state
}

// settle measures v again if scripts have allocated enough to matter. What they have
// allocated says little by itself, because most of it is garbage when they end.
func (e *Engine) settle(c *command.Ctx, v *vm) {
	if v.state != nil && v.state.Unsettled() {
		e.measure(c, v)
	}
}

func (e *Engine) measure(c *command.Ctx, v *vm) {
	var roots []lua.Value
	if v == &e.functions {
		for _, f := range e.registry.functions {
			roots = append(roots, f.fn)
		}
	}
	v.bytes = v.state.Settle(roots...)
	e.count(c)
}

// count publishes the figures of INFO, and the bytes that count toward maxmemory.
func (e *Engine) count(c *command.Ctx) { e.publishCounts(exec.EngineOf(c).Host) }

func (e *Engine) publishCounts(host *stats.Host) {
	st := &host.Scripts
	st.Cached.Store(int64(len(e.cache.bySHA)))
	st.CachedBytes.Store(e.cache.bytes)
	st.EvalBytes.Store(int64(e.eval.bytes + e.cache.compiled))
	st.Libraries.Store(int64(len(e.registry.libraries)))
	st.LibraryBytes.Store(e.registry.bytes)
	st.Functions.Store(int64(len(e.registry.functions)))
	st.FunctionBytes.Store(int64(e.functions.bytes))
	host.Meter.SetScripts(e.cache.bytes + e.registry.bytes)
}
