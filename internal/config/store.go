package config

import (
	"io"
	"sync"
	"sync/atomic"

	"sigrun/internal/base/invariant"
)

// Options holds a Store's external dependencies. All fields are optional.
type Options struct {
	// FS is where files are read and written. Without it there is no include,
	// no Rewrite, and dir is not checked.
	FS FS
	// WorkDir is the absolute directory that the process started in: the
	// default of dir.
	WorkDir string
	// Stdin is what "-" on the command line reads.
	Stdin io.Reader
	// Environ is the environment, as "NAME=value". Its SIGRUN_... variables override the config file.
	Environ []string
	// Memory returns the process's memory limit in bytes, the base for maxmemory as a percentage. It is nil if the
	// limit is unknown.
	Memory func() int64
	// Version is named in the report of a broken config file.
	Version string
	// Sentinel takes "sentinel ..." lines. Load sets it for --sentinel too.
	Sentinel bool
	// Modules are those that a loadmodule line may name, because they are built in.
	Modules []Module
	// Log writes a log line. level is one of the Level constants.
	Log func(level int64, line string)
	// RenameCommand is called for each rename-command line as it is read; to is "" to remove the command. An error
	// rejects the line.
	RenameCommand func(from, to string) error
	// DefineUser is called for each user line as it is read. words[0] is the user's name.
	DefineUser func(words []string) error
}

// A Store holds the value of every setting. Reading is safe at any time and
// costs one atomic load; the writers take turns.
type Store struct {
	nums [maxSettings]atomic.Int64
	vals [maxSettings]atomic.Pointer[stored]

	opt Options

	mu          sync.Mutex // held by writers, while hooks run too
	hooks       []hook
	rollingBack bool // see RollingBack
	rewriters   []rewriter
	room        func(maxMemory uint64) int64 // see LimitData
	fitsTier    func(DatabaseLimits) error   // see LimitTier
	defaults    [maxSettings]stored
	given       [maxSettings]bool // settings that were set explicitly
	warned      [maxSettings]bool // settings whose "no effect" notice was logged
	file        string            // absolute name of the config file, or ""
	directives  Directives
	includes    []string      // the absolute names or patterns of all include lines
	included    map[ID]string // the values that included files gave
	inherited   map[ID]string // the values that a rewrite leaves where they came from; see inherit
	users       userSources

	passwords passwordHistory

	moduleArguments map[ID]string // the values that loadmodule lines of the config file gave
}

// hook is a function that runs when one of ids changes.
type hook struct {
	ids   []ID
	apply func() error
}

// New returns a Store with default values. A Sentinel has different defaults for port and protected-mode.
func New(opt Options) *Store {
	tableInUse.Store(true)
	s := &Store{opt: opt}
	for i := range table[1:] {
		r := &table[i+1]
		v := s.parseDefault(r)
		s.defaults[r.id] = v
		s.publish(r.id, v)
	}
	if opt.Sentinel {
		s.publish(Port, stored{num: sentinelPort})
		s.publish(ProtectedMode, stored{num: 0})
	}
	return s
}

// sentinelPort is the default port of a Sentinel. It is open to other machines, because a Sentinel
// holds no data and has to be reachable.
const sentinelPort = 26379

// parseDefault returns r's default value. It panics if the default is invalid.
func (s *Store) parseDefault(r *row) stored {
	switch {
	case r.id == Dir:
		return stored{str: s.opt.WorkDir}
	case r.id == ReplicaOf:
		return stored{list: Primary{}}
	}
	v, err := r.parse(input{words: []string{r.def}})
	if err != nil {
		panic("BUG: the default of " + r.name + ": " + err.Error())
	}
	if r.id == LuaMemoryLimit && s.opt.Memory != nil {
		v.num = scriptShare(s.opt.Memory(), v.num)
	}
	return v
}

// scriptShare returns the default of lua-memory-limit for a process limited to total bytes (0 if unknown). It is a
// quarter of total, because Go's heap grows to twice its live size and the data needs memory too. On a small machine it
// is raised to the usual default, but never above half of total.
func scriptShare(total, usual int64) int64 {
	if total == 0 {
		return usual
	}
	return min(max(total/4, usual), total/2)
}

// publish makes v the value of a setting. REQUIRES: mu, except in New and Load.
func (s *Store) publish(id ID, v stored) {
	s.vals[id].Store(&v)
	s.nums[id].Store(v.num)
}

func (s *Store) value(id ID) stored { return *s.vals[id].Load() }

// Int returns the value of a numeric, enum or bit-set setting.
func (s *Store) Int(id ID) int64 {
	if invariant.Enabled {
		assertKind(id, isNumber)
	}
	return s.nums[id].Load()
}

// Uint returns the value of a numeric setting that may exceed math.MaxInt64.
func (s *Store) Uint(id ID) uint64 { return uint64(s.Int(id)) }

// Bool is a setting that is yes or no.
func (s *Store) Bool(id ID) bool {
	if invariant.Enabled {
		assertKind(id, isBool)
	}
	return s.nums[id].Load() != 0
}

// String is a setting that is a string; "" if it is unset.
func (s *Store) String(id ID) string {
	if invariant.Enabled {
		assertKind(id, isString)
	}
	return s.vals[id].Load().str
}

// Text is any setting as CONFIG GET answers it.
func (s *Store) Text(id ID) string { return table[id].kind.text(s.value(id)) }

// IsDefault reports whether a setting has its default value.
func (s *Store) IsDefault(id ID) bool { return s.value(id).same(s.defaults[id]) }

// IsGiven reports whether a setting was set explicitly, even if to its default.
func (s *Store) IsGiven(id ID) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.given[id]
}

// Words returns the elements of a list setting, such as Bind. The caller must not modify them.
func (s *Store) Words(id ID) []string { return listOf[[]string](s, id) }

// SavePoints are the points of Save. The caller does not change them.
func (s *Store) SavePoints() []SavePoint { return savePoints(s.value(Save)) }

// OutputLimit is the limit that ClientOutputBufferLimit has for a class.
func (s *Store) OutputLimit(class ClientClass) OutputLimit {
	return listOf[OutputLimits](s, ClientOutputBufferLimit)[class]
}

// Percentiles returns the value of LatencyTrackingInfoPercentiles, each from 0 to 100. The caller must not modify it.
func (s *Store) Percentiles() []float64 {
	return listOf[[]float64](s, LatencyTrackingInfoPercentiles)
}

// OOMScores are the adjustments of OOMScoreAdjValues for a primary, a replica
// and a background child, each from -2000 to 2000.
func (s *Store) OOMScores() [3]int { return listOf[[3]int](s, OOMScoreAdjValues) }

// Primary is the value of ReplicaOf.
func (s *Store) Primary() Primary { return listOf[Primary](s, ReplicaOf) }

func listOf[T any](s *Store, id ID) T { return s.vals[id].Load().list.(T) }

// Sentinel reports whether this is the Store of a Sentinel.
func (s *Store) Sentinel() bool { return s.opt.Sentinel }

// Allows reports whether a no/yes/local setting, such as enable-debug-command, permits a client. local means that the
// client is on this machine.
func (s *Store) Allows(id ID, local bool) bool {
	n := s.Int(id)
	return n == AllowAll || n == AllowLocal && local
}

// File is the absolute name of the config file, or "" if there is none.
func (s *Store) File() string { return s.file }

// OnApply registers a hook. apply runs once after each Set that changes any of ids, and
// sees the new values. If it fails, the whole Set is rolled back, the client gets the
// error, and apply runs again with the old values. apply must not call Set, Assign or
// Rewrite.
func (s *Store) OnApply(apply func() error, ids ...ID) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.hooks = append(s.hooks, hook{ids, apply})
}

// warnIneffective logs, once per setting, that a NoEffect setting is ignored. REQUIRES: mu.
func (s *Store) warnIneffective(id ID) {
	if id.Effective() || s.warned[id] {
		return
	}
	s.warned[id] = true
	s.log(LevelNotice, ineffective(id))
}

func ineffective(id ID) string {
	return "The setting '" + id.Name() + "' is accepted, but has no effect yet."
}

func (s *Store) log(level int64, line string) {
	if s.opt.Log != nil {
		s.opt.Log(level, line)
	}
}

// assertKind panics if a setting is read with the accessor for another type.
func assertKind(id ID, is func(kind) bool) {
	if !is(withoutSynonyms(table[id].kind)) {
		panic("BUG: " + table[id].name + " is read as another kind of setting than it is")
	}
}

func isNumber(k kind) bool {
	switch k.(type) {
	case numberKind, enumKind, boolOrKind, notifyKind, memoryKind:
		return true
	}
	return false
}

func isBool(k kind) bool {
	_, ok := k.(boolKind)
	return ok
}

func isString(k kind) bool {
	switch k.(type) {
	case stringKind, dirKind:
		return true
	}
	return false
}

// Mode is "standalone", "cluster" or "sentinel", as INFO and HELLO show it.
func (s *Store) Mode() string {
	switch {
	case s.Sentinel():
		return "sentinel"
	case s.Bool(ClusterEnabled):
		return "cluster"
	}
	return "standalone"
}

// DatabaseCount is the number of databases: cluster-databases in a cluster, or else databases.
func (s *Store) DatabaseCount() int {
	if s.Bool(ClusterEnabled) {
		return int(s.Int(ClusterDatabases))
	}
	return int(s.Int(Databases))
}
