package script

import (
	"cmp"
	"crypto/sha1"
	"encoding/hex"
	"hash/maphash"
	"slices"
	"sync"
	"sync/atomic"

	"sigrun/internal/command"
	"sigrun/internal/exec"
	"sigrun/internal/script/closed"
	"sigrun/internal/script/lua"
)

// cache holds the compiled scripts of EVAL and SCRIPT LOAD. It is safe for concurrent use. All loops look into it for
// each script that they run, so a hit takes no lock and usually writes nothing.
type cache struct {
	bySHA  sync.Map     // from digest to *script
	byBody sync.Map     // from bodyHash to *script; it only spares EVAL the SHA1, and may lack a script
	clock  atomic.Int64 // logical LRU clock; advances with each new script

	mu       sync.Mutex // held while changing the cache
	recent   []*script  // evictable scripts: sent by EVAL, never by SCRIPT LOAD
	count    int64
	bytes    int64 // approximate size of all scripts, without compiled code
	compiled int64 // bytes of compiled code
}

type digest = [sha1.Size]byte

var bodySeed = maphash.MakeSeed()

// script is a compiled script of EVAL.
type script struct {
	sha   digest
	body  string
	flags flags
	name  string // sha in hexadecimal
	plan  *closed.Plan
	chunk *lua.Chunk
	fns   []lua.Value // closures by interpreter.index, created on first use

	loaded  atomic.Bool  // sent by SCRIPT LOAD, and so never evicted
	lastUse atomic.Int64 // value of cache.clock at the last use
}

// size returns the approximate size of s in bytes, without its compiled code.
func (s *script) size() int64 { return int64(len(s.body)) + 200 }

func (s *script) bodyHash() uint64 { return maphash.String(bodySeed, s.body) }

// maxRecent is how many scripts that came with EVAL stay compiled.
const maxRecent = 500

// maxRecentBytes caps the compiled code cached for EVAL scripts, however high lua-memory-limit is.
const maxRecentBytes = 256 << 20

func sha1Hex(b []byte) string {
	sum := sha1.Sum(b)
	return hex.EncodeToString(sum[:])
}

// lookup finds a script by its hexadecimal SHA1, ignoring case.
func (ca *cache) lookup(text []byte) *script {
	var sha digest
	if len(text) != hex.EncodedLen(len(sha)) {
		return nil
	}
	if _, err := hex.Decode(sha[:], text); err != nil {
		return nil
	}
	found, _ := ca.bySHA.Load(sha)
	s, _ := found.(*script)
	return s
}

// lookupBody finds a script by its text.
func (ca *cache) lookupBody(body []byte) *script {
	found, _ := ca.byBody.Load(maphash.Bytes(bodySeed, body))
	if s, ok := found.(*script); ok && s.body == string(body) {
		return s
	}
	return nil
}

// touch records a use of s for LRU eviction. All uses between two insertions into the cache count as simultaneous.
func (ca *cache) touch(s *script) {
	if now := ca.clock.Load(); s.lastUse.Load() != now {
		s.lastUse.Store(now)
	}
}

// add caches s unless the same text is already cached, and returns the cached script. If eval is false, the script is
// never evicted.
func (ca *cache) add(s *script, eval bool) *script {
	ca.mu.Lock()
	defer ca.mu.Unlock()
	cached, existed := ca.bySHA.LoadOrStore(s.sha, s)
	s = cached.(*script)
	if !existed {
		ca.byBody.Store(s.bodyHash(), s)
		ca.account(s, 1)
		ca.recent = append(ca.recent, s)
		s.lastUse.Store(ca.clock.Add(1))
	}
	if !eval {
		s.loaded.Store(true)
		ca.recent = slices.DeleteFunc(ca.recent, func(other *script) bool { return other == s })
	}
	return s
}

// account adds s to the cache's totals if sign is 1, and subtracts it if sign is -1. REQUIRES: ca.mu.
func (ca *cache) account(s *script, sign int64) {
	ca.count += sign
	ca.bytes += sign * s.size()
	ca.compiled += sign * int64(s.chunk.Bytes())
}

// trim evicts the least recently used EVAL script for as long as there are more than maxRecent, or the code of the
// remaining EVAL scripts exceeds maxBytes. It never evicts the newest script.
func (ca *cache) trim(maxBytes int) (dropped int64) {
	ca.mu.Lock()
	defer ca.mu.Unlock()
	bytes := 0
	for _, s := range ca.recent {
		bytes += lua.CodeBytes(len(s.body))
	}
	byUse := func(a, b *script) int { return cmp.Compare(a.lastUse.Load(), b.lastUse.Load()) }
	for ; len(ca.recent) > 1; dropped++ {
		s := slices.MinFunc(ca.recent[:len(ca.recent)-1], byUse)
		bytes -= lua.CodeBytes(len(s.body))
		if len(ca.recent) <= maxRecent && bytes <= maxBytes {
			break
		}
		ca.recent = slices.DeleteFunc(ca.recent, func(other *script) bool { return other == s })
		ca.bySHA.Delete(s.sha)
		ca.byBody.CompareAndDelete(s.bodyHash(), s)
		ca.account(s, -1)
	}
	return dropped
}

// find returns the script for body, compiling and caching it if necessary. If eval is false, the script is never
// evicted.
func (e *Engine) find(c *command.Ctx, body []byte, eval bool) (s *script, err error) {
	s = e.cache.lookupBody(body)
	if s != nil && (eval || s.loaded.Load()) {
		return s, nil
	}
	if !eval { // nothing else bounds the scripts that stay
		if err := c.CheckCommon(len(body)); err != nil {
			return nil, err
		}
	}
	engine := exec.EngineOf(c)
	if s == nil {
		if s, err = e.compileFor(c, body); err != nil {
			return nil, err
		}
	}
	s = e.cache.add(s, eval)
	engine.Host.Scripts.Evicted.Add(e.cache.trim(min(cmp.Or(limit(c), maxRecentBytes), maxRecentBytes)))
	e.count(c)
	return s, nil
}

// compileFor compiles a script for the command c, if there is memory for that.
func (e *Engine) compileFor(c *command.Ctx, body []byte) (*script, error) {
	text := string(body)
	if err := mayCompile(c, text); err != nil && !c.Replayed() {
		return nil, compileError(err)
	}
	return e.compileScript(text, exec.EngineOf(c).Table)
}

func (e *Engine) compileScript(body string, table *command.Table) (*script, error) {
	f, code, err := parseShebang(body)
	if err != nil {
		return nil, err
	}
	chunk, err := lua.Compile(code, "user_script")
	if err != nil {
		return nil, compileError(err)
	}
	s := &script{sha: sha1.Sum([]byte(body)), body: body, flags: f, chunk: chunk, plan: closed.Script(code, table)}
	s.name, s.fns = hex.EncodeToString(s.sha[:]), make([]lua.Value, len(e.all))
	return s, nil
}

// flushScripts empties the cache, and drops the Lua states of EVAL. The caller has locked all partitions.
func (e *Engine) flushScripts() {
	e.cache = cache{}
	for _, in := range e.all {
		in.eval.close()
	}
}

// Loaded returns the scripts that SCRIPT LOAD has cached, in no particular order. The caller has locked all partitions.
func (e *Engine) Loaded() (bodies []string) {
	for _, cached := range e.cache.bySHA.Range {
		if s := cached.(*script); s.loaded.Load() {
			bodies = append(bodies, s.body)
		}
	}
	return bodies
}

// ReplaceLoaded is SCRIPT FLUSH, and then SCRIPT LOAD for each of bodies. It skips a script that does not compile, as
// clients can cope with a missing one. The caller has locked all partitions.
func (e *Engine) ReplaceLoaded(engine *exec.Engine, bodies []string) {
	e.flushScripts()
	for _, body := range bodies {
		if s, err := e.compileScript(body, engine.Table); err == nil {
			e.cache.add(s, false)
		}
	}
	e.publishCounts(engine.Host)
}
