package config

import (
	"strings"

	"sigrun/internal/base/num"
)

// memoryKind is a number of bytes. It may be said as a part of the memory that the
// process can have, "75%": its number then is the bytes that this is when it is set,
// its text what was said. Where nobody knows how much that is there are no parts.
type memoryKind struct{ numberKind }

const errPercent = reason("percentage argument must be between 1 and 100 inclusive")

func (k memoryKind) parse(in input) (stored, error) {
	digits, isPercent := strings.CutSuffix(in.words[0], "%")
	if !isPercent {
		return k.numberKind.parse(in)
	}
	n, ok := num.ParseInt([]byte(digits))
	switch {
	case !ok || in.memory == nil || in.memory() <= 0:
		return stored{}, errNotSize
	case n < 1 || n > 100:
		return stored{}, errPercent
	}
	return stored{num: in.memory() / 100 * n, str: in.words[0]}, nil
}

func (k memoryKind) text(v stored) string {
	if v.str != "" {
		return v.str
	}
	return k.numberKind.text(v)
}

func (k memoryKind) lines(v, def stored) []fileLine {
	if v.str != "" {
		return []fileLine{{text: v.str, force: true}}
	}
	return k.numberKind.lines(v, def)
}
