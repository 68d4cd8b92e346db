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

	// The remaining flags exist only in Sigrun.

	AllPartitions   // locks all partitions; a client's script may lock fewer
	NotQueued       // runs inside MULTI instead of being queued
	AllowSubscribed // is allowed for a RESP2 client in subscriber mode
	OfElement       // prefetch hint: argument 2 is a field or member of the key
	OfValue         // prefetch hint: reads the whole value of its key
	ReplayOnly      // is accepted only from a primary or an AOF
	ConstantTime    // is as quick as a Fast command, although COMMAND INFO does not say so
	// NoData marks a command that needs no key, and so runs even during a slow command. Together with AllPartitions, it
	// takes all worker locks but does not wait for the partitions of slow commands.
	NoData
	NoValues    // uses keys but not their values, so never reads the disk tier
	Budgeted    // gets a budget, as the commands of modules do; see Ctx.Budget
	Optimistic  // reads its keys with Ctx.ReadEach, and so need not hold all their partitions at once
	SideEffects // changes something besides keys, so a script that is being debugged cannot undo it
	// VisitsLoops marks a command that may take the worker locks of other loops. A transaction cannot release its own
	// worker lock, so it must lock all partitions to run such a command.
	VisitsLoops
	// MayAddData marks a write that Valkey allows above maxmemory although it can add data, such as EXPIRE. It is
	// refused there only when the container has no room left.
	MayAddData
	EditsString // changes a string of any length in place; see Ctx.ReserveEdit

	// These commands may use keys that are not among their arguments. On its own, such a command locks the partitions
	// of those keys itself. A transaction has to lock them beforehand, and so needs all partitions.

	UndeclaredKeys // finds other keys in the keyspace: by a cursor, by their tags or by the links in a value
	IndexedKeys    // reads keys that it finds through an index
	LinkedKeys     // uses other keys only for a type with value.Class.LinksKeys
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

	// The remaining categories exist in Valkey only with modules.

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

// Key flags. A key has exactly one of KeyRO, KeyRW, KeyOW and KeyRM. The other flags add detail.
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
	// SearchKeyword starts after the argument Keyword. The search for it begins at index From, or runs backwards from
	// the end if From is negative.
	SearchKeyword
)

// Find says which arguments are keys, starting from the first key.
type Find uint8

// The ways to find the keys, once their start is known.
const (
	FindUnknown Find = iota
	// FindRange takes every Step-th argument up to Last, which is relative to the start. A negative Last counts from
	// the end; a Limit above 1 then restricts the range to the first 1/Limit of the remaining arguments.
	FindRange
	// FindKeyNum reads the number of keys from argument NumIdx. The keys begin at FirstKey, and are Step arguments
	// apart.
	FindKeyNum
)

// KeySpec describes a run of keys among a command's arguments.
type KeySpec struct {
	Notes    string
	Flags    KeyFlag
	Search   Search
	Find     Find
	Pos      int // argument index of the start, for SearchIndex
	Keyword  string
	From     int
	Last     int // last key for FindRange, relative to the start or the end
	Step     int
	Limit    int
	NumIdx   int // index of numkeys for FindKeyNum, relative to the start
	FirstKey int
}

// Arg is an argument as COMMAND DOCS describes it.
type Arg struct {
	Name    string
	Type    ArgType
	Display string // display_text; defaults to Name, except for oneof and block
	Token   string
	KeySpec int // 1-based index into Spec.Keys, or 0 for none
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

// ArgFlag says whether an argument is optional or repeatable.
type ArgFlag uint8

// Argument flags.
const (
	Optional ArgFlag = 1 << iota
	Multiple
	MultipleToken
)

// Group is the group of COMMAND DOCS, such as "string".
type Group string

// Synonym says that a command has the same effect as another, so that an ACL rule that denies the other command denies
// this one too. Valkey's own aliases, such as REPLICAOF and SLAVEOF, are not marked as synonyms, because a user must
// keep the rights that Valkey grants.
type Synonym struct {
	Of   string // the other command's full name
	Arg  int    // if not 0, the synonym applies only if argv[Arg] is Word
	Word string
}

// Spec describes one command or subcommand: it is a row of the command table. It never changes after the table is
// built.
type Spec struct {
	Name       string // in lower case; "config|get" for a subcommand
	Arity      int    // argument count including the name; -n means at least n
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
	Syntax     string // the arguments, in the notation of notation.go
	// Reported replaces Syntax in a Spec that the CLI has built from a server's COMMAND DOCS.
	Reported []Arg
	Sub      []*Spec
	Synonyms []Synonym

	Run Handler // nil for a command that only groups subcommands

	GetKeys KeysFunc // for keys that no KeySpec can find

	// ReadsUndeclaredKeys, unless nil, reports whether this call reads keys that are not among its arguments, and so
	// must lock all partitions.
	ReadsUndeclaredKeys func(argv [][]byte) bool

	// ReadsValues, unless nil, reports whether this call reads values despite the flag NoValues, as SET with GET does.
	ReadsValues func(argv [][]byte) bool

	// Parts bounds what a write copies for a snapshot. If a row has none, the table derives it from the flags.
	Parts PartsFunc

	id     int
	brief  int // largest argument count for which Brief is true
	simple simpleKeys
	parent *Spec
}

// ID is the dense index of s in its table, for counters.
func (s *Spec) ID() int { return s.id }

// NeedsAllPartitions reports whether the command line argv needs all partitions locked.
func (s *Spec) NeedsAllPartitions(argv [][]byte) bool {
	return s.Is(AllPartitions) || s.ReadsUndeclaredKeys != nil && s.ReadsUndeclaredKeys(argv)
}

// NeedsValues reports whether the command line argv may use the content of values. The keys of pub/sub are channels.
func (s *Spec) NeedsValues(argv [][]byte) bool {
	return !s.Any(NoValues|PubSub) || s.ReadsValues != nil && s.ReadsValues(argv)
}

// NeedsAllWhenNested reports whether a transaction or a script must lock all partitions to run argv. This includes
// the commands that read or change subscriptions, which no partition protects. Those that publish pin their channels.
func (s *Spec) NeedsAllWhenNested(argv [][]byte) bool {
	return s.NeedsAllPartitions(argv) || s.Any(UndeclaredKeys|IndexedKeys|VisitsLoops) ||
		s.Is(PubSub) && !s.Is(MayReplicate)
}

// RunsScript reports whether s is EVAL, FCALL or one of their variants.
func (s *Spec) RunsScript() bool { return s.Categories&CatScripting != 0 && len(s.Keys) > 0 }

// Restores reports whether s is RESTORE or RESTORE-ASKING, which can create a value of any type.
func (s *Spec) Restores() bool { return s.Name == "restore" || s.Name == "restore-asking" }

// Replayed reports whether a replica must run s when its primary sends it. Besides writes, this includes SCRIPT LOAD
// and SCRIPT FLUSH, which Redis before 7.0 replicates, and CLUSTER FAILOVER, which a primary may send when it shuts
// down.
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

// Preemptible reports whether a command line of n words works on data and may take long, so that it may be detached
// from its event loop. For a script, this is decided for each command that the script calls.
func (s *Spec) Preemptible(n int) bool {
	return !s.Brief(n) && s.Any(ReadOnly|Write) && s.Categories&CatScripting == 0
}

// UsesData reports whether s reads or writes keys, or runs commands that may.
func (s *Spec) UsesData() bool { return s.Any(ReadOnly|Write|MayReplicate) || s.Name == "exec" }

// MayReadInSlices reports whether s is a read that finds its own keys, such as SCAN or a search, and so may yield with
// Ctx.EndSlice.
func (s *Spec) MayReadInSlices() bool { return s.Is(ReadOnly) && s.Any(UndeclaredKeys|IndexedKeys) }

// Parent returns the command that the subcommand s belongs to, or nil for a top-level command.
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
