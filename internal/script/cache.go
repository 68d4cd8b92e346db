package script

import (
	"cmp"
	"crypto/sha1"
	"encoding/hex"
	"slices"

	"sigrun/internal/command"
	"sigrun/internal/exec"
	"sigrun/internal/script/lua"
	"sigrun/internal/telemetry/stats"
)

// cache holds the compiled scripts of EVAL and SCRIPT LOAD.
type cache struct {
	bySHA    map[string]*script // by hexadecimal SHA1
	byBody   map[string]*script
	recent   []*script // those that only EVAL brought, the least recently used first
	bytes    int64     // that they take, about, without their compiled code
	compiled int       // bytes of that code
}

func newCache() cache { return cache{bySHA: map[string]*script{}, byBody: map[string]*script{}} }

// script is a compiled script of EVAL.
type script struct {
	sha   string
	body  string
	flags flags
	chunk *lua.Chunk
	fn    lua.Value
	eval  bool // only EVAL brought it: it may be dropped
}

// size is about how many bytes s takes, without what it was compiled to.
func (s *script) size() int64 { return int64(len(s.body)+len(s.sha)) + 160 }

// maxRecent is how many scripts that came with EVAL stay compiled.
const maxRecent = 500

// maxRecentBytes bounds their code, however much memory one script may take.
const maxRecentBytes = 256 << 20

func sha1Hex(b []byte) string {
	sum := sha1.Sum(b)
	return hex.EncodeToString(sum[:])
}

// lookup finds a script by its SHA1, in any case.
func (ca *cache) lookup(sha []byte) *script {
	if s := ca.bySHA[string(sha)]; s != nil {
		return s
	}
	if len(sha) != 40 {
		return nil
	}
	var low [40]byte
	for i, b := range sha {
		if b >= 'A' && b <= 'F' {
			b += 'a' - 'A'
		}
		low[i] = b
	}
	return ca.bySHA[string(low[:])]
}

// add compiles a script that is not in the cache yet. eval says that it may be dropped again.
func (ca *cache) add(c *command.Ctx, body string, eval bool) (*script, error) {
	if err := mayCompile(c, body); err != nil && !c.Replayed() {
		return nil, compileError(err)
	}
	s, err := ca.insert(body, eval)
	if err == nil && eval {
		ca.recent = append(ca.recent, s)
		ca.trim(c)
	}
	return s, err
}

// insert is add without any limits.
func (ca *cache) insert(body string, eval bool) (*script, error) {
	f, code, err := parseShebang(body)
	if err != nil {
		return nil, err
	}
	chunk, err := lua.Compile(code, "user_script")
	if err != nil {
		return nil, compileError(err)
	}
	s := &script{sha: sha1Hex([]byte(body)), body: body, flags: f, chunk: chunk, fn: chunk.Function(), eval: eval}
	ca.bySHA[s.sha] = s
	ca.byBody[s.body] = s
	ca.bytes += s.size()
	ca.compiled += chunk.Bytes()
	return s, nil
}

// used keeps a script that is loaded for ever, or as one that was used last.
func (ca *cache) used(s *script, eval bool) {
	if !s.eval {
		return
	}
	if n := len(ca.recent); eval && n > 0 && ca.recent[n-1] == s {
		return
	}
	if i := slices.Index(ca.recent, s); i >= 0 {
		ca.recent = slices.Delete(ca.recent, i, i+1)
	}
	s.eval = eval
	if eval {
		ca.recent = append(ca.recent, s)
	}
}

// trim drops scripts that came with EVAL, the oldest first, while there are too many or
// they take too much memory. The newest stays.
func (ca *cache) trim(c *command.Ctx) {
	most := min(cmp.Or(limit(c), maxRecentBytes), maxRecentBytes)
	first, bytes := max(0, len(ca.recent)-maxRecent), 0
	for i := len(ca.recent) - 1; i > first; i-- {
		bytes += lua.CodeBytes(len(ca.recent[i].body))
		if bytes > most {
			first = min(i+1, len(ca.recent)-1)
		}
	}
	for range first {
		ca.drop(c, ca.recent[0])
	}
}

func (ca *cache) drop(c *command.Ctx, s *script) {
	ca.recent = slices.DeleteFunc(ca.recent, func(o *script) bool { return o == s })
	delete(ca.bySHA, s.sha)
	delete(ca.byBody, s.body)
	ca.bytes -= s.size()
	ca.compiled -= s.chunk.Bytes()
	exec.EngineOf(c).Host.Scripts.Evicted.Add(1)
}

// Loaded returns the scripts that SCRIPT LOAD has cached, in no particular order. The caller has locked all shards.
func (e *Engine) Loaded() (bodies []string) {
	for body, s := range e.cache.byBody {
		if !s.eval {
			bodies = append(bodies, body)
		}
	}
	return bodies
}

// ReplaceLoaded is SCRIPT FLUSH, and then SCRIPT LOAD for each of bodies. It skips a script that does not compile, as
// clients can cope with a missing one. The caller has locked all shards.
func (e *Engine) ReplaceLoaded(host *stats.Host, bodies []string) {
	e.eval, e.cache = vm{}, newCache()
	for _, body := range bodies {
		_, _ = e.cache.insert(body, false)
	}
	e.publishCounts(host)
}
