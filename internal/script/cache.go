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
	clock  atomic.Int64 // advances with each new script of EVAL

	mu       sync.Mutex // for changes
	recent   []*script  // those that only EVAL brought
	count    int64
	bytes    int64 // that they take, about, without their compiled code
	compiled int64 // bytes of that code
}

type digest = [sha1.Size]byte

var bodySeed = maphash.MakeSeed()

// script is a compiled script of EVAL.
type script struct {
	sha    digest
	body   string
	flags  flags
	closed bool // it provably touches only its KEYS
	chunk  *lua.Chunk
	fns    []lua.Value // by interpreter, which makes its own when it first runs the script

	loaded  atomic.Bool  // SCRIPT LOAD has brought it, so it stays
	lastUse atomic.Int64 // by cache.clock
}

// size is about how many bytes s takes, without what it was compiled to.
func (s *script) size() int64 { return int64(len(s.body)) + 200 }

func (s *script) bodyHash() uint64 { return maphash.String(bodySeed, s.body) }

// maxRecent is how many scripts that came with EVAL stay compiled.
const maxRecent = 500

// maxRecentBytes bounds their code, however much memory one script may take.
const maxRecentBytes = 256 << 20

func sha1Hex(b []byte) string {
	sum := sha1.Sum(b)
	return hex.EncodeToString(sum[:])
}

// lookup finds a script by its hexadecimal SHA1, in any case.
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

// touch notes a use of s. All uses between two new scripts count as simultaneous.
func (ca *cache) touch(s *script) {
	if now := ca.clock.Load(); s.lastUse.Load() != now {
		s.lastUse.Store(now)
	}
}

// add caches s, unless its text is there already, and returns the cached script. eval says that it may be dropped
// again.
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

// account counts s in, or with the sign -1 out. REQUIRES: ca.mu.
func (ca *cache) account(s *script, sign int64) {
	ca.count += sign
	ca.bytes += sign * s.size()
	ca.compiled += sign * int64(s.chunk.Bytes())
}

// trim drops scripts that came with EVAL, the least recently used first, while there are too many or the others take
// more than maxBytes. The newest stays.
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

// find returns the compiled script of a text, and caches it if need be. eval says that it may be dropped again.
func (e *Engine) find(c *command.Ctx, body []byte, eval bool) (s *script, err error) {
	s = e.cache.lookupBody(body)
	if s != nil && (eval || s.loaded.Load()) {
		return s, nil
	}
	engine := exec.EngineOf(c)
	if s == nil {
		text := string(body)
		if err := mayCompile(c, text); err != nil && !c.Replayed() {
			return nil, compileError(err)
		}
		if s, err = e.compileScript(text, engine.Table); err != nil {
			return nil, err
		}
	}
	s = e.cache.add(s, eval)
	engine.Host.Scripts.Evicted.Add(e.cache.trim(min(cmp.Or(limit(c), maxRecentBytes), maxRecentBytes)))
	e.count(c)
	return s, nil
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
	s := &script{sha: sha1.Sum([]byte(body)), body: body, flags: f, chunk: chunk, closed: closed.Script(code, table)}
	s.fns = make([]lua.Value, len(e.all))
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
