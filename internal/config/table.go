package config

import (
	"slices"
	"strings"
	"sync/atomic"
)

// maxSettings bounds the IDs, so that a Store can keep its values in arrays.
const maxSettings = 512

// table holds every row at its ID; the row of ID 0 is empty. [Define] adds the rows of modules.
var table = buildTable(
	networkRows, tlsRows, securityRows, memoryRows, encodingRows, persistenceRows, replicationRows, clusterRows,
	loggingRows, processRows, guardRows, quorumRows, teamRows,
)

// entry is one name that a setting goes by.
type entry struct {
	name string
	id   ID
}

var (
	entries []entry           // all names, aliases too, in ascending order
	byName  = map[string]ID{} // all names, aliases too

	byBareName = map[string]ID{} // the same names, unpunctuated

	tableInUse atomic.Bool // a Store exists, so the table must not grow
)

func init() {
	for _, r := range table[1:] {
		addNames(r)
	}
}

func buildTable(groups ...[]row) []row {
	t := make([]row, numCoreIDs, maxSettings)
	for _, r := range slices.Concat(groups...) {
		if r.id == 0 || t[r.id].id != 0 {
			panic("BUG: setting " + r.name + " has no ID of its own")
		}
		t[r.id] = r
	}
	for id := ID(1); id < numCoreIDs; id++ {
		if t[id].id != id {
			panic("BUG: a setting without a row follows " + t[id-1].name)
		}
	}
	return t
}

// addNames makes the name and the alias of r known.
func addNames(r row) {
	for _, name := range []string{r.name, r.alias} {
		if name == "" {
			continue
		}
		at, taken := slices.BinarySearchFunc(entries, name, func(e entry, name string) int {
			return strings.Compare(e.name, name)
		})
		if taken {
			panic("BUG: two settings are named " + name)
		}
		entries = slices.Insert(entries, at, entry{name, r.id})
		byName[name] = r.id
		byBareName[unpunctuated(name)] = r.id
	}
}

// Lookup finds the setting that name or one of its older spellings means, in
// any case.
func Lookup(name string) (id ID, found bool) {
	id, found = byName[strings.ToLower(name)]
	return id, found
}

// IsSecret reports whether name means a Sensitive setting, in any spelling that Lookup knows.
func IsSecret(name string) bool {
	id, found := Lookup(name)
	return found && table[id].has(Sensitive)
}

// MayBeSecret reports whether name is a Sensitive setting or is unknown, since it could be a misspelt requirepass.
func MayBeSecret(name string) bool {
	id, found := Lookup(name)
	return !found || table[id].has(Sensitive)
}

// All lists every setting in the order of the IDs.
func All() []ID {
	var ids []ID
	for _, r := range table[1:] {
		ids = append(ids, r.id)
	}
	return ids
}

// Name is the setting's name.
func (id ID) Name() string { return table[id].name }

// Alias is the older name of the setting, or "".
func (id ID) Alias() string { return table[id].alias }

// Flags are the setting's flags.
func (id ID) Flags() Flags { return table[id].flags }

// Default is the default as a config file would spell it, unquoted.
func (id ID) Default() string { return table[id].def }

// OfModule reports whether a module has defined the setting.
func (id ID) OfModule() bool { return id >= numCoreIDs }

// Effective reports whether the server acts on the setting.
func (id ID) Effective() bool { return !table[id].has(NoEffect) }

// Own reports whether Valkey 9.1 without modules lacks the setting.
func (id ID) Own() bool {
	return id.OfModule() || table[id].has(Hidden) && !slices.Contains(hiddenInValkey, id)
}

// hiddenInValkey are the Hidden settings that are not Sigrun's own.
var hiddenInValkey = []ID{
	AOFDisableAutoGC, ClusterMessageGossipPerc, ClusterPingInterval, DebugContext, EnableDebugAssert,
	IOThreadsAlwaysActive, KeyLoadDelay, LoadingProcessEventsIntervalBytes, LuaEnableInsecureAPI,
	MinIOThreadsAvoidCopyReply, MinStringSizeAvoidCopyReply, MinStringSizeAvoidCopyReplyThreaded, RDBKeySaveDelay,
	SanitizeDumpPayload, UseExitOnPanic, WatchdogPeriod,
}
