package script

import (
	"cmp"
	"math"
	"slices"
	"strings"

	"sigrun/internal/command"
	"sigrun/internal/config"
	"sigrun/internal/exec"
	"sigrun/internal/script/lua"
)

// flags are the flags that a script declares in its shebang line, or a function when it is registered.
type flags struct {
	known      bool // false for an EVAL script without a shebang
	noWrites   bool
	allowOOM   bool
	allowStale bool
	noCluster  bool
	crossSlot  bool
}

// declared translates the script's flags into the equivalent command flags.
func (f flags) declared() (all command.Flag) {
	if f.known && !f.noWrites {
		all |= command.Write
	}
	if f.allowStale {
		all |= command.Stale
	}
	return all
}

// parseShebang parses the optional first line "#!lua flags=a,b". code starts at that line's newline, to preserve line
// numbers.
func parseShebang(body string) (f flags, code string, err error) {
	if !strings.HasPrefix(body, "#!") {
		return f, body, nil
	}
	line, _, found := strings.Cut(body, "\n")
	if !found {
		return f, "", command.ReplyError("ERR Invalid script shebang")
	}
	f.known = true
	words, ok := config.SplitWords(line)
	switch {
	case !ok:
		return f, "", command.ReplyError("ERR Invalid engine in script shebang")
	case !strings.EqualFold(words[0], "#!lua"):
		return f, "", command.ReplyError("ERR Could not find scripting engine '" + words[0][2:] + "'")
	}
	for _, w := range words[1:] {
		names, isFlags := strings.CutPrefix(w, "flags=")
		if !isFlags {
			return f, "", command.ReplyError("ERR Unknown lua shebang option: " + w)
		}
		if names == "" {
			continue
		}
		for flag := range strings.SplitSeq(names, ",") {
			if !f.set(flag) {
				return f, "", command.ReplyError("ERR Unexpected flag in script shebang: " + flag)
			}
		}
	}
	return f, body[len(line):], nil
}

// flagNames are all flags, in the order of FUNCTION LIST. The last three concern replicas and clusters.
var flagNames = []string{"no-writes", "allow-oom", "allow-stale", "no-cluster", "allow-cross-slot-keys"}

// set sets the flag with the given name, and reports whether the name is valid.
func (f *flags) set(name string) bool {
	f.noWrites = f.noWrites || name == "no-writes"
	f.allowOOM = f.allowOOM || name == "allow-oom"
	f.allowStale = f.allowStale || name == "allow-stale"
	f.noCluster = f.noCluster || name == "no-cluster"
	f.crossSlot = f.crossSlot || name == "allow-cross-slot-keys"
	return slices.Contains(flagNames, name)
}

// limitName is the setting that limits the memory of a script.
const limitName = "lua-memory-limit"

// limit returns the most bytes that scripts may take, or 0 for any number.
func limit(c *command.Ctx) int {
	return int(cmp.Or(c.Config.Int(config.LuaMemoryLimit), exec.EngineOf(c).Limiter.Limit()))
}

// available returns lua.State.Available for the server that runs c.
func available(c *command.Ctx) func(wanted int) int {
	e := exec.EngineOf(c)
	return func(wanted int) int {
		if e.Limiter.Limit() == 0 {
			return math.MaxInt / 2
		}
		reserved := e.Memory.Held()
		return int(e.Limiter.Available(int64(wanted)+reserved) - reserved)
	}
}

// compile compiles code, unless the result is estimated to exceed lua-memory-limit.
func compile(c *command.Ctx, code, name string) (*lua.Chunk, error) {
	if err := mayCompile(c, code); err != nil {
		return nil, err
	}
	return lua.Compile(code, name)
}

func mayCompile(c *command.Ctx, code string) error {
	if most := limit(c); most > 0 && lua.CodeBytes(len(code)) > most {
		return lua.MemoryError(limitName, most)
	}
	return command.CheckRoom(c, lua.CodeBytes(len(code)))
}

func compileError(err error) error {
	return command.ReplyError("ERR Error compiling script (new function): " + oneLine(err.Error()))
}
