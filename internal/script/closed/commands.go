package closed

import (
	"math"
	"slices"
	"strings"

	"sigrun/internal/base/num"
	"sigrun/internal/command"
)

// needsNoData lists the commands without keys that a closed script may call.
var needsNoData = map[string]bool{"echo": true, "ping": true, "time": true, "publish": true}

// reachesFurther lists the commands that can use a declared name in another database, or create a value that links to
// other keys.
var reachesFurther = map[string]bool{"copy": true, "move": true, "restore": true, "restore-asking": true}

// needsOnlyItsKeys reports whether a command works on the keys among its arguments and on nothing else, unless their
// values link to other keys.
func needsOnlyItsKeys(spec *command.Spec) bool {
	const needsMore = command.AllPartitions | command.AllDBs | command.TouchesArbitraryKeys | command.UndeclaredKeys |
		command.IndexedKeys | command.SideEffects | command.NoScript | command.Admin
	return len(spec.Keys) > 0 && !spec.Any(needsMore) && spec.ReadsUndeclaredKeys == nil && !reachesFurther[spec.Name]
}

// command notes a call of redis.call with the command line argv.
func (a *analysis) command(argv list) {
	spec, known := lookup(a.table, func(i int) ([]byte, bool) {
		text, isConstant := argv.at(i).(constant)
		return []byte(text), isConstant
	})
	switch {
	case !known && isFixed(argv.at(0)):
		a.postpone(argv)
	case !known:
		a.giveUp("calls a command whose name cannot be computed beforehand")
	case spec == nil: // the call fails
	case eachKey(spec, argv, func(name value) bool { a.requireKey(name); return true }):
		a.current.links = a.current.links || spec.Is(command.LinkedKeys)
	default:
		a.giveUp("calls " + strings.ToUpper(strings.ReplaceAll(spec.Name, "|", " ")))
	}
}

// postpone keeps a command line until its name is known.
func (a *analysis) postpone(argv list) {
	c := pendingCommand{argv.each(termOf), a.line}
	isSame := func(o pendingCommand) bool {
		return o.argv.variadic == c.argv.variadic && o.argv.rest == c.argv.rest &&
			slices.Equal(o.argv.fixed, c.argv.fixed)
	}
	if f := a.current; a.spend(len(argv.fixed)*(1+len(f.commands))) && !slices.ContainsFunc(f.commands, isSame) {
		f.commands = append(f.commands, c)
	}
}

// lookup returns the command or subcommand of a command line, or nil if there is none. word returns a word of that
// line, if it is known.
func lookup(table *command.Table, word func(i int) ([]byte, bool)) (spec *command.Spec, known bool) {
	name, known := word(0)
	if !known {
		return nil, false
	}
	spec = table.Lookup(name)
	if spec == nil || len(spec.Sub) == 0 {
		return spec, true
	}
	name, known = word(1)
	if !known {
		return nil, false
	}
	return spec.LookupSub(name), true
}

// eachKey calls use for each value in argv that may be a key of the command. It returns false if use does, or if the
// command may need more than those keys.
func eachKey(spec *command.Spec, argv list, use func(name value) bool) bool {
	if !needsOnlyItsKeys(spec) {
		return needsNoData[spec.Name]
	}
	for _, keys := range spec.Keys {
		first, last, ok := keyRange(keys, argv)
		for i := first; ok && i <= last && i < len(argv.fixed); i += max(keys.Step, 1) {
			ok = use(argv.fixed[i])
		}
		if !ok || argv.variadic && last >= len(argv.fixed) && !use(argv.rest) {
			return false
		}
	}
	return true
}

// keyRange returns the first and the last position at which argv may have one of the keys that k describes. It fails
// for keys that follow a keyword, since any unknown argument could be that keyword.
func keyRange(k command.KeySpec, argv list) (first, last int, ok bool) {
	const toTheEnd = math.MaxInt
	hasFixedStart := k.Search == command.SearchIndex && k.Find != command.FindUnknown
	switch {
	case !hasFixedStart || k.Flags&command.KeyIncomplete != 0:
		return 0, 0, false
	case k.Find == command.FindKeyNum:
		first = k.Pos + k.FirstKey
		count := positive(argv.at(k.Pos + k.NumIdx))
		if text, isText := argv.at(k.Pos + k.NumIdx).(constant); isText {
			n, _ := num.ParseInt([]byte(text))
			count = positive(scalar{kindNumber, float64(n)})
		}
		if count == 0 || count > len(argv.fixed) {
			return first, toTheEnd, true
		}
		return first, first + (count-1)*max(k.Step, 1), true
	case k.Last >= 0:
		return k.Pos, k.Pos + k.Last, true
	case argv.variadic:
		return k.Pos, toTheEnd, true
	}
	return k.Pos, len(argv.fixed) + k.Last, true
}
