package closed

import (
	"math"

	"sigrun/internal/base/num"
	"sigrun/internal/command"
)

// needsNoData lists the commands without keys that a closed script may call.
var needsNoData = map[string]bool{"echo": true, "ping": true, "time": true}

// crossesDatabases lists the commands that can use a declared name in another database.
var crossesDatabases = map[string]bool{"copy": true, "move": true}

// needsOnlyItsKeys reports whether a command works on the keys among its arguments and on nothing else.
func needsOnlyItsKeys(spec *command.Spec) bool {
	const needsMore = command.AllPartitions | command.AllDBs | command.TouchesArbitraryKeys | command.UndeclaredKeys |
		command.IndexedKeys | command.LinkedKeys | command.SideEffects | command.NoScript | command.Admin
	return len(spec.Keys) > 0 && !spec.Any(needsMore) && spec.ReadsUndeclaredKeys == nil && !crossesDatabases[spec.Name]
}

// command notes a call of redis.call with the command line argv.
func (a *analysis) command(argv list) {
	spec := a.lookup(argv)
	if spec != nil && needsNoData[spec.Name] {
		return
	}
	if spec == nil || !needsOnlyItsKeys(spec) {
		a.giveUp()
		return
	}
	for _, keys := range spec.Keys {
		first, last, ok := keyRange(keys, argv)
		if !ok {
			a.giveUp()
			return
		}
		for i := first; i <= last && i < len(argv.fixed); i += max(keys.Step, 1) {
			a.requireKey(argv.fixed[i])
		}
		if argv.variadic && last >= len(argv.fixed) {
			a.requireKey(argv.rest)
		}
	}
}

// lookup returns the command or subcommand that argv names with constants, or nil.
func (a *analysis) lookup(argv list) *command.Spec {
	name, _ := argv.at(0).(constant)
	spec := a.table.Lookup([]byte(name))
	if spec == nil || len(spec.Sub) == 0 {
		return spec
	}
	name, _ = argv.at(1).(constant)
	return spec.LookupSub([]byte(name))
}

// keyRange returns the first and the last position at which argv may have one of the keys that k describes. It fails
// for keys that follow a keyword, since any unknown argument could be that keyword.
func keyRange(k command.KeySpec, argv list) (first, last int, ok bool) {
	const toTheEnd = math.MaxInt
	hasFixedStart := k.Search == command.SearchIndex && k.Find != command.FindUnknown
	switch {
	case !hasFixedStart || k.Flags&(command.KeyIncomplete|command.KeyNotKey) != 0:
		return 0, 0, false
	case k.Find == command.FindKeyNum:
		first = k.Pos + k.FirstKey
		text, _ := argv.at(k.Pos + k.NumIdx).(constant)
		count, isNumber := num.ParseInt([]byte(text))
		if !isNumber || count < 1 || count > int64(len(argv.fixed)) {
			return first, toTheEnd, true
		}
		return first, first + int(count-1)*max(k.Step, 1), true
	case k.Last >= 0:
		return k.Pos, k.Pos + k.Last, true
	case argv.variadic:
		return k.Pos, toTheEnd, true
	}
	return k.Pos, len(argv.fixed) + k.Last, true
}
