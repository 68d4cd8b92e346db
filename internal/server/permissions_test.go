package server

import (
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"

	"sigrun/internal/base/clock"
	"sigrun/internal/base/invariant"
	"sigrun/internal/base/rng"
	"sigrun/internal/command"
	"sigrun/internal/storage/keyspace"
	"sigrun/internal/sys/vfs"
	"sigrun/internal/testkit"
)

// The keys of TestKeysAreThoseChecked begin with a letter that says what the user
// may do with them: all with k, read r, write w, nothing with z.
const limitedUser = "alice"

var limitedRules = []string{"on", "nopass", "+@all", "~k*", "%R~r*", "%W~w*", "&*", "db=0,1"}

// secret is part of every value that the user may not read.
const secret = "SECRET"

// TestKeysAreThoseChecked runs random calls of every data command as a user with few permissions. A command may access
// only keys and databases that the ACL check has allowed, may not change read-only keys, and may not reveal unreadable
// values. Builds with invariants report which keys are accessed.
func TestKeysAreThoseChecked(t *testing.T) {
	if !invariant.Enabled {
		t.Skip("only builds with invariants tell which keys are used: go test -tags invariants")
	}
	r := newRightsRig(t)
	r.admin.MustDo(append([]string{"ACL", "SETUSER", limitedUser}, limitedRules...)...)
	r.user.MustDo("AUTH", limitedUser, "x")
	commands := r.dataCommands()
	for i := range 160_000 {
		if i%100 == 0 {
			r.seed()
		}
		r.try(commands[i%len(commands)])
		if t.Failed() {
			return
		}
	}
	for _, spec := range commands {
		if hasKey(spec) && !r.touched[spec.Name] && !rarely[spec.Name] {
			t.Errorf("%s never accessed a key, so the test does not cover it", spec.Name)
		}
	}
}

// rarely lists the commands whose random calls are unlikely to get as far as accessing a key.
var rarely = map[string]bool{
	"pfdebug": true, "restore-asking": true, // random arguments are no valid payloads
}

// anyKey lists the commands that reveal the names of arbitrary keys. Only the permission to run the command applies,
// not key patterns.
var anyKey = map[string]bool{"randomkey": true, "scan": true, "keys": true, "hotkeys": true, "bigkeys": true}

// rightsRig is a server with an admin and a restricted user. It records which keys the restricted user's commands
// access.
type rightsRig struct {
	t           *testing.T
	s           *Server
	admin, user *testkit.Client
	chance      *rng.Source
	touched     map[string]bool // commands that have used a key
	// ruled is set if the user has created a time series compaction rule since seed. Commands may then access the
	// linked key.
	ruled bool

	mu   sync.Mutex
	on   bool
	uses []keyUse
}

type keyUse struct {
	db      int
	key     string
	changed bool
}

func newRightsRig(t *testing.T) *rightsRig {
	const seed = 20264
	t.Logf("seed %d", seed)
	s := startOn(t, vfs.NewMem(), clock.Real)
	r := &rightsRig{t: t, s: s, chance: rng.New(seed), touched: map[string]bool{}}
	s.ks.StopTheWorld(func(*keyspace.Txn) {
		for id := range s.table.Len() {
			spec := s.table.ByID(id)
			run := spec.Run
			if run == nil {
				continue
			}
			spec.Run = func(c *command.Ctx) error {
				c.Tx.Audit(r.note)
				if usesDocuments(spec) {
					c.Tx.Audit(nil)
				}
				return run(c)
			}
		}
	})
	r.admin, r.user = client(t, s), client(t, s)
	return r
}

// usesDocuments reports whether a command queries or deletes the documents of an index. Its rights are checked against
// the index's prefixes, and not for each key.
func usesDocuments(spec *command.Spec) bool {
	return spec.Is(command.IndexedKeys) && (spec.Is(command.ReadOnly) || strings.Contains(spec.Name, "drop"))
}

func (r *rightsRig) note(db int, key []byte, changed bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.on {
		r.uses = append(r.uses, keyUse{db, string(key), changed})
	}
}

// seed recreates the data: a value of each type for each key prefix.
func (r *rightsRig) seed() {
	r.admin.MustDo("FLUSHALL")
	r.ruled = false
	for _, letter := range []string{"k", "r", "w", "z"} {
		v := "v"
		if letter == "w" || letter == "z" {
			v = secret
		}
		for db := range 3 {
			r.admin.MustDo("SELECT", strconv.Itoa(db))
			r.admin.MustDo("SET", letter+"1", v)
			r.admin.MustDo("RPUSH", letter+"2", v+"1", v+"2")
			r.admin.MustDo("HSET", letter+"3", "f"+v, v, "1", v)
			r.admin.MustDo("SADD", letter+"4", v+"1", v+"2")
			r.admin.MustDo("ZADD", letter+"5", "1", v+"1", "2", v+"2")
			r.admin.MustDo("XADD", letter+"6", "1-1", "f", v)
			r.admin.MustDo("XGROUP", "CREATE", letter+"6", "g", "0")
			r.admin.MustDo("GEOADD", letter+"7", "13.4", "52.5", v)
			r.admin.MustDo("PFADD", letter+"8", v)
		}
	}
	r.admin.MustDo("SELECT", "0")
}

// dataCommands returns the commands that can access keys, except those that change the state of the server or the
// connection.
func (r *rightsRig) dataCommands() (found []*command.Spec) {
	for id := range r.s.table.Len() {
		spec := r.s.table.ByID(id)
		const others = command.CatConnection | command.CatPubSub | command.CatTransaction | command.CatAdmin |
			command.CatScripting
		onData := spec.Any(command.Write|command.ReadOnly) || spec.Categories&command.CatKeyspace != 0 || hasKey(spec)
		if spec.Run != nil && onData && spec.Categories&others == 0 {
			found = append(found, spec)
		}
	}
	return found
}

func hasKey(spec *command.Spec) bool {
	return spec.GetKeys != nil || slices.ContainsFunc(spec.Keys, func(k command.KeySpec) bool {
		return k.Flags&command.KeyNotKey == 0
	})
}

// try runs one random call of a command, sometimes in a transaction or a script. A command that could block always runs
// in a transaction.
func (r *rightsRig) try(spec *command.Spec) {
	line := r.line(spec)
	words := line
	switch r.chance.Uint64n(16) {
	case 0:
		words = append([]string{"EVAL", "return redis.call(unpack(ARGV))", "0"}, line...)
	case 1:
		words = append([]string{"EVAL", "redis.setresp(3) return redis.pcall(unpack(ARGV))", "1", "k1"}, line...)
	}
	queued := spec.Is(command.Blocking) || r.chance.Uint64n(8) == 0
	if queued {
		r.user.MustDo("MULTI")
	}
	r.mu.Lock()
	r.on, r.uses = true, r.uses[:0]
	r.mu.Unlock()
	reply := r.user.Do(words...)
	if queued {
		reply = r.user.Do("EXEC")
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	r.on = false
	r.judge(spec, line)
	if strings.Contains(reply.String(), secret) &&
		!slices.ContainsFunc(line, func(w string) bool { return strings.Contains(w, secret) }) {
		r.t.Errorf("%q reveals an unreadable value: %s", line, reply)
	}
}

// judge checks that a command line has accessed only permitted keys.
func (r *rightsRig) judge(spec *command.Spec, line []string) {
	argv := make([][]byte, len(line))
	for i, w := range line {
		argv[i] = []byte(w)
	}
	checked := map[string]bool{}
	keys, err := spec.AppendKeys(argv, nil)
	for _, k := range keys {
		if err == nil {
			checked[line[k.Index]] = true
		}
	}
	if anyKey[spec.Name] {
		return
	}
	for _, u := range r.uses {
		r.touched[spec.Name] = true
		if spec.Name == "ts.createrule" && u.changed {
			r.ruled = true
		}
		switch {
		case !checked[u.key] && !(r.ruled && spec.Any(command.UndeclaredKeys|command.LinkedKeys)):
			r.t.Errorf("%q uses the key %q, which nobody checks", line, u.key)
		case u.db > 1:
			r.t.Errorf("%q uses database %d, want only 0 or 1", line, u.db)
		case u.key == "" || !strings.Contains("krw", u.key[:1]):
			r.t.Errorf("%q uses the forbidden key %q", line, u.key)
		case u.changed && u.key[0] == 'r' && spec.Name != "pfcount": // PFCOUNT caches its result in the value
			r.t.Errorf("%q changes the read-only key %q", line, u.key)
		}
	}
}

// line returns a random call of a command that follows its documented syntax, with occasional mistakes.
func (r *rightsRig) line(spec *command.Spec) []string {
	line := strings.Split(spec.Name, "|")
	line = append(line, r.args(spec.Arguments())...)
	for r.chance.Uint64n(3) == 0 {
		at := 1 + r.below(len(line))
		switch {
		case at == len(line):
			line = append(line, r.word(), r.key())
		case r.chance.Uint64n(2) == 0:
			line[at] = r.word()
		default:
			line = slices.Insert(line, at, r.word())
		}
	}
	return line
}

func (r *rightsRig) args(list []command.Arg) (words []string) {
	for i := range list {
		a := &list[i]
		if a.Flags&command.Optional != 0 && r.chance.Uint64n(2) == 0 {
			continue
		}
		times := 1
		if a.Flags&command.Multiple != 0 {
			times += r.below(3)
		} else if a.Flags&command.Optional != 0 && r.chance.Uint64n(8) == 0 {
			times = 2
		}
		for n := range times {
			if a.Token != "" && (n == 0 || a.Flags&command.Multiple == 0 || a.Flags&command.MultipleToken != 0) {
				words = append(words, a.Token)
			}
			words = append(words, r.arg(a)...)
		}
	}
	return words
}

func (r *rightsRig) arg(a *command.Arg) []string {
	pick := func(words ...string) []string { return words[r.below(len(words)):][:1] }
	switch a.Type {
	case command.ArgOneOf:
		return r.args(a.Sub[r.below(len(a.Sub)):][:1])
	case command.ArgBlock:
		return r.args(a.Sub)
	case command.ArgPureToken:
		return nil
	case command.ArgKey:
		return []string{r.key()}
	case command.ArgPattern:
		return pick("*", "z*", "w*->f", "nosort", "#", "k1")
	case command.ArgUnixTime:
		return pick("9999999999", "9999999999999")
	case command.ArgDouble:
		return pick("1", "0.5", "-1")
	case command.ArgInteger:
		return pick("1", "2", "3", "0", "-1", "10")
	}
	return []string{r.word()}
}

// key is a key that the user may use, more often than not.
func (r *rightsRig) key() string {
	letters := "kkkkkkrrwwz"
	return letters[r.below(len(letters)):][:1] + strconv.Itoa(1+r.below(9))
}

var someWords = []string{
	"a", "1", "2", "0", "-1", "0", "1", "-1", "(0", "f", "v", "g", "1-1", "*", "$", ">", "-", "+", "STORE", "STOREDIST",
	"BY", "GET", "DB", "KEYS", "STREAMS", "COUNT",
	"LIMIT", "NX", "XX", "REPLACE", "WITHSCORES", "LEFT", "MIN", "(1", "[a", "m", "FIELDS", "u8", "z1", "k1", "NUMKEYS",
}

func (r *rightsRig) word() string { return someWords[r.below(len(someWords))] }

func (r *rightsRig) below(n int) int { return int(r.chance.Uint64n(uint64(n))) }
