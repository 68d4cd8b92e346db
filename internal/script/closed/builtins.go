package closed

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
	redisLibrary
	mathLibrary
	cjsonLibrary
	tableLibrary
)

// mustNotEscape reports whether b leads to commands, or to something forbidden.
func (b builtin) mustNotEscape() bool {
	return b == callCommand || b == register || members[b] != nil
}

// globals classifies the globals that a closed script may use. It leaves out those that give access to other globals
// (_G, load, loadstring, getfenv, setfenv), or depend on the Lua state (collectgarbage, gcinfo).
var globals = map[string]builtin{
	"redis": redisLibrary, "server": redisLibrary, "math": mathLibrary, "cjson": cjsonLibrary, "table": tableLibrary,
	"pairs": iterator, "ipairs": iterator, "unpack": unpack, "pcall": pcall, "type": reader, "next": reader,

	"ARGV": harmless, "_VERSION": harmless, "assert": harmless, "bit": harmless, "cmsgpack": harmless,
	"coroutine": harmless, "error": harmless, "getmetatable": harmless, "os": harmless, "rawequal": harmless,
	"rawget": harmless, "rawset": harmless, "select": harmless, "setmetatable": harmless, "string": harmless,
	"struct": harmless, "tonumber": harmless, "tostring": harmless, "xpcall": harmless,
}

// members classifies the library members that a closed script may use. It leaves out those that affect later scripts:
// math.random, math.randomseed and the settings of cjson.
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
		"abs": harmless, "acos": harmless, "asin": harmless, "atan": harmless, "atan2": harmless, "ceil": harmless,
		"cos": harmless, "cosh": harmless, "deg": harmless, "exp": harmless, "floor": harmless, "fmod": harmless,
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
	if b == forbidden || b == setting && a.library != nil {
		a.giveUp()
	}
	return b
}

// call notes a call, and returns what each of its results is.
func (a *analysis) call(callee value, args list) value {
	for callee == pcall {
		// The first result of pcall is a boolean, so nothing holds for all its results.
		callee, args = args.at(0), args.from(1)
		if callee == unpack {
			callee = reader
		}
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
		results = a.read(args.at(0))
		args = args.from(1)
	case reader:
		a.read(args.at(0))
		args = args.from(1)
	default:
		a.escape(callee)
	}
	a.escapeAll(args)
	return results
}
