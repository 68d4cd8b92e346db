package closed

import "strings"

// builtin is a global, or a member of a library, by what it means for the analysis.
type builtin int

const (
	forbidden   builtin = iota // anything that is not listed below
	harmless                   // can reach only its arguments
	reader                     // harmless, and does not change, keep or return its first argument
	iterator                   // pairs and ipairs
	unpack                     // returns elements of its first argument
	pcall                      // calls its first argument
	setting                    // depends on the server's configuration, so two loads of a library may differ
	callCommand                // redis.call and redis.pcall
	register                   // redis.register_function
	generator                  // math.random and math.randomseed
	toNumber
	toString
	floor
	ceil
	format        // string.format
	stringLibrary // harmless, like all its members
	redisLibrary
	mathLibrary
	cjsonLibrary
	tableLibrary
)

// operators has the builtins that a term may call, with one argument.
var operators = map[builtin]operator{toNumber: opToNumber, toString: opToString, floor: opFloor, ceil: opCeil}

// generatorKey stands for the state of math.random, which all scripts share. The scripts that use it take turns,
// because they lock the partition of this key.
const generatorKey = constant("math.random")

// mustNotEscape reports whether b leads to commands, or to something forbidden.
func (b builtin) mustNotEscape() bool {
	return b == callCommand || b == register || members[b] != nil
}

// globals classifies the globals that a closed script may use. It leaves out those that give access to other globals
// (_G, load, loadstring, getfenv, setfenv), or depend on the Lua state (collectgarbage, gcinfo).
var globals = map[string]builtin{
	"redis": redisLibrary, "server": redisLibrary, "math": mathLibrary, "cjson": cjsonLibrary, "table": tableLibrary,
	"pairs": iterator, "ipairs": iterator, "unpack": unpack, "pcall": pcall, "type": reader, "next": reader,
	"string": stringLibrary, "tonumber": toNumber, "tostring": toString,

	"_VERSION": harmless, "assert": harmless, "bit": harmless, "cmsgpack": harmless,
	"coroutine": harmless, "error": harmless, "getmetatable": harmless, "os": harmless, "rawequal": harmless,
	"rawget": harmless, "rawset": harmless, "select": harmless, "setmetatable": harmless,
	"struct": harmless, "xpcall": harmless,
}

// members classifies the library members that a closed script may use. It leaves out the settings of cjson, which
// affect later scripts.
var members = map[builtin]map[constant]builtin{
	redisLibrary: {
		"call": callCommand, "pcall": callCommand, "register_function": register,
		"REDIS_VERSION": setting, "REDIS_VERSION_NUM": setting,

		"acl_check_cmd": harmless, "breakpoint": harmless, "debug": harmless, "error_reply": harmless, "log": harmless,
		"replicate_commands": harmless, "set_repl": harmless, "setresp": harmless, "sha1hex": harmless,
		"status_reply": harmless, "LOG_DEBUG": harmless, "LOG_VERBOSE": harmless, "LOG_NOTICE": harmless,
		"LOG_WARNING": harmless, "REPL_NONE": harmless, "REPL_AOF": harmless, "REPL_REPLICA": harmless,
		"REPL_SLAVE": harmless, "REPL_ALL": harmless, "SERVER_NAME": harmless, "VALKEY_VERSION": harmless,
		"VALKEY_VERSION_NUM": harmless,
	},
	mathLibrary: {
		"random": generator, "randomseed": generator, "floor": floor, "ceil": ceil,

		"abs": harmless, "acos": harmless, "asin": harmless, "atan": harmless, "atan2": harmless,
		"cos": harmless, "cosh": harmless, "deg": harmless, "exp": harmless, "fmod": harmless,
		"frexp": harmless, "huge": harmless, "ldexp": harmless, "log": harmless, "log10": harmless, "max": harmless,
		"min": harmless, "mod": harmless, "modf": harmless, "pi": harmless, "pow": harmless, "rad": harmless,
		"sin": harmless, "sinh": harmless, "sqrt": harmless, "tan": harmless, "tanh": harmless,
	},
	cjsonLibrary: {"encode": reader, "decode": harmless, "null": harmless},
	tableLibrary: {
		"concat": reader, "getn": reader, "maxn": reader,
		"foreach": harmless, "foreachi": harmless, "insert": harmless, "remove": harmless, "sort": harmless,
	},
}

// mention notes that the code names b, and returns b.
func (a *analysis) mention(b builtin) value {
	switch {
	case b == forbidden || b == setting && a.library != nil:
		a.giveUp("uses an unknown global or one that may reach beyond the script")
	case b == generator:
		a.requireKey(generatorKey)
	}
	return b
}

// call notes a call, and returns what each of its results is.
func (a *analysis) call(callee value, args list) value {
	if callee == pcall {
		for callee == pcall {
			callee, args = args.at(0), args.from(1)
		}
		a.call(callee, args)
		return nil // the first result is a boolean
	}
	if f, ok := callee.(*function); ok {
		a.apply(f, args)
		return nil
	}
	var results value
	switch callee {
	case callCommand:
		a.command(args)
	case unpack:
		results = a.read(args.at(0), anyIndex)
		args = args.from(1)
	case reader:
		a.read(args.at(0), anyIndex)
		args = args.from(1)
	case format:
		results = formatted(args)
	case toNumber, toString, floor, ceil:
		if len(args.fixed) == 1 && !args.variadic {
			results = unary(operators[callee.(builtin)], args.fixed[0])
		}
	default:
		a.escape(callee)
	}
	a.escapeAll(args)
	return results
}

// formatted returns the term for a call of string.format with only plain %s and %d, or nil.
func formatted(args list) (result value) {
	rest, isConstant := args.at(0).(constant)
	if !isConstant || strings.Contains(string(rest), "\x00") {
		return nil
	}
	result = constant("")
	for i := 1; result != nil; i++ {
		literal, after, hasVerb := strings.Cut(string(rest), "%")
		result = compute(opConcat, result, constant(literal))
		switch {
		case !hasVerb:
			return result
		case i < len(args.fixed) && strings.HasPrefix(after, "s"):
			result = compute(opConcat, result, unary(opFormatText, args.fixed[i]))
		case i < len(args.fixed) && strings.HasPrefix(after, "d"):
			result = compute(opConcat, result, unary(opFormatInteger, args.fixed[i]))
		default:
			return nil
		}
		rest = constant(after[1:])
	}
	return nil
}
