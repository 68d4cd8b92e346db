package bloomcmd

import (
	"bytes"
	"slices"

	"sigrun/internal/base/num"
	"sigrun/internal/command"
	"sigrun/internal/module/bloom/sketch"
)

const (
	errUnknownArg  = command.ReplyError("Unknown argument received")
	errBadCapacity = command.ReplyError("Bad capacity")
)

// firstItem is the position of the first argument after the key.
const firstItem = 2

// optionValue parses the value of an option. A missing value is an arity error, as in RedisBloom.
func optionValue[T any](c *command.Ctx, a *command.Args, parse func([]byte) (T, bool), invalid command.ReplyError) T {
	if !a.More() {
		a.Fail(command.ErrArity(c.Spec))
	}
	return command.Parse(a, parse, invalid)
}

func parsePositive(b []byte) (uint64, bool) {
	n, ok := num.ParseInt(b)
	return uint64(n), ok && n > 0
}

func parseRate(b []byte) (float64, bool) {
	f, ok := num.ParseFloatOrHex(b)
	return f, ok && sketch.IsRate(f)
}

// propagate sends "name key words... raw..." to the AOF and replicas in place of the client's command. key is the
// command's first key, and words is split at spaces.
func propagate(c *command.Ctx, name, words string, raw ...[]byte) {
	head := [][]byte{[]byte(name), c.Arg(1)}
	c.Effect(slices.Concat(head, bytes.Fields([]byte(words)), raw)...)
}
