// Package command defines what a command is: its row (Spec), the lookup table, the
// context that its handler runs in, key extraction, and reply errors. It knows no
// particular command. The rows are in the catalog and in the modules. The handlers
// are in the packages whose names end in cmd.
package command

import "strings"

// Flag is a property of a command that the server must know before running it.
type Flag uint64

// The flags of COMMAND INFO, in the order in which it lists them.
const (
	Write Flag = 1 << iota
	ReadOnly
	DenyOOM
	Module
	Admin
	PubSub
	NoScript
	Blocking
	Loading
	Stale
	SkipMonitor
	SkipCommandLog
	Asking
	Fast
	NoAuth
	MayReplicate
	Sentinel
	OnlySentinel
	NoMandatoryKeys
	Protected
	NoAsyncLoading
	NoMulti
	AllowStale
	AllowBusy
	TouchesArbitraryKeys
	AllDBs
	MovableKeys

	// What follows is for this server alone.

	AllPartitions  // runs in a transaction over every partition; a client's script locks less (scripting.Scope)
	AtOnce         // runs inside MULTI instead of being queued
	WhileListening // may be used by who listens to channels and speaks RESP2
	OfElement      // argument 2 is a field or member of the value at argument 1
	OfValue        // reads the whole value of its key
	ReplayOnly     // is accepted only from a primary or an AOF
	ConstantTime   // is as quick as a Fast command, although COMMAND INFO does not say so
	NoData         // needs no key, and goes on during any slow command; with AllPartitions it only observes
	NoValues       // uses its keys but not the content of their values, and so never reads the tier
	Budgeted       // gets a budget, as the commands of modules do; see Ctx.Budget
	Optimistic     // reads its keys with Ctx.ReadEach, and so need not hold all their partitions at once
	SideEffects    // changes something besides keys, so a script that is being debugged cannot undo it
	// takes the worker locks one at a time; a transaction cannot give up its own, and so needs all partitions
	VisitsLoops

	// These commands may use keys that are not among their arguments. On its own, such a command locks the partitions
	// of those keys itself. A transaction has to lock them beforehand, and so needs all partitions.

	UndeclaredKeys // finds other keys in the keyspace: by a cursor, by their tags or by the links in a value
	IndexedKeys    // reads the keys that an index leads it to
	LinkedKeys     // uses other keys only if it meets a value whose class has LinksKeys
)

// Category is a set of ACL categories. Here and in Flag, a constant beyond the 64th bit does not compile.
type Category uint64

// The categories of ACL CAT, in its order.
const (
	CatKeyspace Category = 1 << iota
	CatRead
	CatWrite
	CatSet
	CatSortedSet
	CatList
	CatHash
	CatString
	CatArray // only in Redis
	CatBitmap
	CatHyperLogLog
	CatGeo
	CatStream
	CatPathHash // from Valkey 9.2 on
	CatPubSub
	CatAdmin
	CatFast
	CatSlow
	CatBlocking
	CatDangerous
	CatConnection
	CatTransaction
	CatScripting

	// What follows is not in Valkey without modules.

	CatJSON
	CatSearch
	CatTimeSeries
	CatBloom
	CatCuckoo
	CatCMS
	CatTopK
	CatTDigest
)

// KeyFlag says what a command does with a key.
type KeyFlag uint16

// Key flags: one of the first four, then details.
const (
	KeyRO KeyFlag = 1 << iota
	KeyRW
	KeyOW
	KeyRM
	KeyAccess
	KeyUpdate
	KeyInsert
	KeyDelete
	KeyNotKey
	KeyIncomplete
	KeyVariable
)

// Search says how the first key of a KeySpec is found.
type Search uint8

// The ways to find where keys begin.
const (
	SearchUnknown Search = iota
	SearchIndex          // at argument Pos
	SearchKeyword        // after the argument Keyword, searched from From on (negative: from the end)
)

// Find says which arguments are keys, starting from the first key.
type Find uint8

// The ways to find the keys that follow.
const (
	FindUnknown Find = iota
	FindRange        // up to Last (relative; negative: from the end), every Step, of Limit's part
	FindKeyNum       // argument NumIdx holds how many; the first is FirstKey; every Step
)

// KeySpec describes a run of keys among a command's arguments.
type KeySpec struct {
	Notes    string
	Flags    KeyFlag
	Search   Search
	Find     Find
	Pos      int // SearchIndex
	Keyword  string
	From     int
	Last     int // FindRange
	Step     int
	Limit    int
	NumIdx   int // FindKeyNum, relative to the beginning
	FirstKey int
}

// Arg is an argument as COMMAND DOCS describes it.
type Arg struct {
	Name    string
	Type    ArgType
	Display string // display_text; empty: as Name, except for oneof and block
	Token   string
	KeySpec int // index of its KeySpec plus 1; 0: none
	Summary string
	Since   string
	Flags   ArgFlag
	Sub     []Arg

	Deprecated string // deprecated_since
}

// EmptyToken is the Token of an argument whose token is the empty string. A Token of ""
// means that there is no token.
const EmptyToken = `""`

// ArgType is the type of an argument.
type ArgType uint8

// Argument types.
const (
	ArgString ArgType = iota
	ArgInteger
	ArgDouble
	ArgKey
	ArgPattern
	ArgUnixTime
	ArgPureToken
	ArgOneOf
	ArgBlock
)

// ArgFlag marks an argument.
type ArgFlag uint8

// Argument flags.
const (
	Optional ArgFlag = 1 << iota
	Multiple
	MultipleToken
)

// Group is the group of COMMAND DOCS, such as "string".
type Group string

// Synonym says that a command has the effect of another one, so that an ACL rule which denies the other denies it too.
// Valkey's own pairs, such as REPLICAOF and SLAVEOF, have none: a user must keep the rights that Valkey gives it.
type Synonym struct {
	Of   string // the other command's full name
	Arg  int    // if not 0, the command has that effect only if this argument is Word
	Word string
}

// Spec is the row of one command or subcommand. Rows never change after the
// table was built.
type Spec struct {
	Name       string // lower case; of a subcommand "config|get"
	Arity      int    // as COMMAND INFO: with the name; negative: at least
	Flags      Flag
	Categories Category
	Keys       []KeySpec
	Tips       []string
	Group      Group
	Module     *ModuleInfo // nil unless Flags has Module
	Since      string
	Summary    string
	Complexity string
	DocFlags   []string // deprecated, syscmd
	Deprecated string   // deprecated_since
	ReplacedBy string
	History    [][2]string
	Syntax     string // its arguments; see notation.go
	Reported   []Arg  // instead of Syntax, in a row that the cli has made from the COMMAND DOCS of a server
	Sub        []*Spec
	Synonyms   []Synonym

	Run Handler // nil for a container

	GetKeys KeysFunc // for keys that no KeySpec can find

	// Wide reports whether a command line reads keys that are not among its
	// arguments, so that it needs every partition; nil if none does.
	Wide func(argv [][]byte) bool

	// ReadsValues reports whether a command line needs values in spite of the flag NoValues; nil if none does.
	ReadsValues func(argv [][]byte) bool

	id     int
	brief  int // see Brief
	simple simpleKeys
	parent *Spec
}

// ID is the dense index of s in its table, for counters.
func (s *Spec) ID() int { return s.id }

// Everywhere reports whether the command line argv runs in a transaction over
// every partition.
func (s *Spec) Everywhere(argv [][]byte) bool {
	return s.Is(AllPartitions) || s.Wide != nil && s.Wide(argv)
}

// NeedsValues reports whether the command line argv may use the content of values. The keys of pub/sub are channels.
func (s *Spec) NeedsValues(argv [][]byte) bool {
	return !s.Any(NoValues|PubSub) || s.ReadsValues != nil && s.ReadsValues(argv)
}

// NeedsAllWhenNested reports whether a transaction or a script has to lock all partitions for the command line argv.
// No partition protects the subscriptions, which must not change between the count of PUBLISH and the delivery.
func (s *Spec) NeedsAllWhenNested(argv [][]byte) bool {
	return s.Everywhere(argv) || s.Any(UndeclaredKeys|IndexedKeys|VisitsLoops|PubSub)
}

// RunsScript reports whether s is EVAL, FCALL or one of their variants.
func (s *Spec) RunsScript() bool { return s.Categories&CatScripting != 0 && len(s.Keys) > 0 }

// Restores reports whether s makes a value of any type out of a payload.
func (s *Spec) Restores() bool { return s.Name == "restore" || s.Name == "restore-asking" }

// Replayed reports whether s has to run when it comes from a primary. Redis before 7.0 also
// replicates its script cache, and a cluster node that shuts down may name its successor.
func (s *Spec) Replayed() bool {
	if s.Any(Write | MayReplicate) {
		return true
	}
	switch s.Name {
	case "script|load", "script|flush", "cluster|failover":
		return true
	}
	return false
}

// Brief reports whether a command line of n words is too fast to be worth timing
// individually.
func (s *Spec) Brief(n int) bool { return n <= s.brief }

// Preemptible reports whether a command line of n words works on data and may take long, so that its loop
// may go on without it. For a script, that is decided for each command that it calls.
func (s *Spec) Preemptible(n int) bool {
	return !s.Brief(n) && s.Any(ReadOnly|Write) && s.Categories&CatScripting == 0
}

// UsesData reports whether s reads or writes keys, or runs commands that may.
func (s *Spec) UsesData() bool { return s.Any(ReadOnly|Write|MayReplicate) || s.Name == "exec" }

// MayReadInSlices reports whether s is a read that finds its keys itself; see Ctx.EndSlice.
func (s *Spec) MayReadInSlices() bool { return s.Is(ReadOnly) && s.Any(UndeclaredKeys|IndexedKeys) }

// Parent is the container of a subcommand, nil for a command.
func (s *Spec) Parent() *Spec { return s.parent }

// Is reports whether s has all of f.
func (s *Spec) Is(f Flag) bool { return s.Flags&f == f }

// Any reports whether s has one of f.
func (s *Spec) Any(f Flag) bool { return s.Flags&f != 0 }

// ArityOK reports whether a command line of n words, name included, has a valid length.
func (s *Spec) ArityOK(n int) bool {
	if s.Arity >= 0 {
		return n == s.Arity
	}
	return n >= -s.Arity
}

// HasOptionsAndSubcommands reports whether s is a container that also runs with arguments of its own, as HOTKEYS does.
func (s *Spec) HasOptionsAndSubcommands() bool { return len(s.Sub) > 0 && s.Syntax != "" }

// SubName is the last word of s's name.
func (s *Spec) SubName() string {
	if i := strings.IndexByte(s.Name, '|'); i >= 0 {
		return s.Name[i+1:]
	}
	return s.Name
}
