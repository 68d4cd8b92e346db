package catalog

import "sigrun/internal/command"

// This file has the short names and helpers that the command specs are written with.

// Short aliases that keep the command specs compact.
const (
	write                = command.Write
	readOnly             = command.ReadOnly
	denyOOM              = command.DenyOOM
	admin                = command.Admin
	pubSub               = command.PubSub
	noScript             = command.NoScript
	blocking             = command.Blocking
	loading              = command.Loading
	stale                = command.Stale
	skipMonitor          = command.SkipMonitor
	skipCommandLog       = command.SkipCommandLog
	asking               = command.Asking
	fast                 = command.Fast
	noAuth               = command.NoAuth
	mayReplicate         = command.MayReplicate
	sentinel             = command.Sentinel
	onlySentinel         = command.OnlySentinel
	noMandatoryKeys      = command.NoMandatoryKeys
	protected            = command.Protected
	noAsyncLoading       = command.NoAsyncLoading
	noMulti              = command.NoMulti
	allowBusy            = command.AllowBusy
	replayOnly           = command.ReplayOnly
	touchesArbitraryKeys = command.TouchesArbitraryKeys
	allDBs               = command.AllDBs
	movableKeys          = command.MovableKeys
	allPartitions        = command.AllPartitions
	notQueued            = command.NotQueued
	allowSubscribed      = command.AllowSubscribed
	ofElement            = command.OfElement
	ofValue              = command.OfValue
	constantTime         = command.ConstantTime
	visitsLoops          = command.VisitsLoops
	noData               = command.NoData
	mayAddData           = command.MayAddData
	editsString          = command.EditsString
	noValues             = command.NoValues
	budgeted             = command.Budgeted
	sideEffects          = command.SideEffects
	undeclaredKeys       = command.UndeclaredKeys
	optimistic           = command.Optimistic
	linkedKeys           = command.LinkedKeys

	catKeyspace    = command.CatKeyspace
	catRead        = command.CatRead
	catSet         = command.CatSet
	catSortedSet   = command.CatSortedSet
	catList        = command.CatList
	catHash        = command.CatHash
	catString      = command.CatString
	catBitmap      = command.CatBitmap
	catHyperLogLog = command.CatHyperLogLog
	catGeo         = command.CatGeo
	catStream      = command.CatStream
	catPubSub      = command.CatPubSub
	catAdmin       = command.CatAdmin
	catDangerous   = command.CatDangerous
	catConnection  = command.CatConnection
	catTransaction = command.CatTransaction
	catScripting   = command.CatScripting
	catArray       = command.CatArray
	catPathHash    = command.CatPathHash

	ro         = command.KeyRO
	rw         = command.KeyRW
	ow         = command.KeyOW
	rm         = command.KeyRM
	access     = command.KeyAccess
	update     = command.KeyUpdate
	insert     = command.KeyInsert
	remove     = command.KeyDelete
	notKey     = command.KeyNotKey
	incomplete = command.KeyIncomplete
	variable   = command.KeyVariable
)

// How much of a large value a write may change.
var (
	onePart      = command.OnePart
	namedParts   = command.NamedParts
	countedParts = command.CountedParts
	allParts     = command.AllParts
)

// history lists what changed after a command's first version: version, change.
type history = [][2]string

// tips are hints to clients and proxies.
func tips(words ...string) []string { return words }

// keys lists a command's key specs. Arguments in Syntax refer to them by position: key, key2, key3.
func keys(specs ...command.KeySpec) []command.KeySpec { return specs }

// at is the single key at argument pos.
func at(pos int, f command.KeyFlag) command.KeySpec { return span(pos, 0, f) }

// span describes consecutive keys that start at argument pos. last is the last key's offset from pos, or counts from
// the end of the command if negative.
func span(pos, last int, f command.KeyFlag) command.KeySpec {
	return spanEvery(pos, last, 1, f)
}

// spanEvery describes keys that start at argument pos and are step arguments apart, as in MSET. last is an offset from
// pos, or from the end if negative.
func spanEvery(pos, last, step int, f command.KeyFlag) command.KeySpec {
	return command.KeySpec{
		Flags: f, Search: command.SearchIndex, Pos: pos,
		Find: command.FindRange, Last: last, Step: step,
	}
}

// counted describes the keys that follow a numkeys argument at index pos.
func counted(pos int, f command.KeyFlag) command.KeySpec { return countedEvery(pos, 1, f) }

// countedEvery describes keys that follow a numkeys argument at index pos, and are step arguments apart.
func countedEvery(pos, step int, f command.KeyFlag) command.KeySpec {
	return command.KeySpec{
		Flags: f, Search: command.SearchIndex, Pos: pos,
		Find: command.FindKeyNum, FirstKey: 1, Step: step,
	}
}

// afterKeyword describes the keys that follow keyword. The search for keyword starts at index from. last is the last
// key's offset from the first key, or from the end if negative.
func afterKeyword(keyword string, from, last int, f command.KeyFlag) command.KeySpec {
	return command.KeySpec{
		Flags: f, Search: command.SearchKeyword, Keyword: keyword, From: from,
		Find: command.FindRange, Last: last, Step: 1,
	}
}

// halfAfterKeyword describes keys that make up the first half of the arguments after keyword, as after STREAMS in
// XREAD.
func halfAfterKeyword(keyword string, from int, f command.KeyFlag) command.KeySpec {
	k := afterKeyword(keyword, from, -1, f)
	k.Limit = 2
	return k
}

// hidden describes keys whose positions a key spec cannot express. COMMAND INFO reports them as "unknown".
func hidden(f command.KeyFlag) command.KeySpec { return command.KeySpec{Flags: f} }

// noted is k with a note that COMMAND INFO prints.
func noted(k command.KeySpec, note string) command.KeySpec {
	k.Notes = note
	return k
}
