package catalog

import (
	"slices"

	"sigrun/internal/base/num"
	"sigrun/internal/command"
)

// partsOfLRem is the command.PartsFunc of LREM, whose count has a sign, and is 0 for all matches.
func partsOfLRem(argv [][]byte) int {
	count, _ := num.ParseInt(argv[2])
	count = max(count, -count)
	if count <= 0 {
		return allParts(argv)
	}
	return int(min(count, int64(allParts(argv))))
}

// partsOfTrim is the command.PartsFunc of XADD and XTRIM. They drop whole blocks, unless a mode makes them look at the
// pending entries. A field that is named like a mode only makes the write count for more.
func partsOfTrim(argv [][]byte) int {
	isMode := func(arg []byte) bool { return command.Is(arg, "acked") || command.Is(arg, "delref") }
	if slices.ContainsFunc(argv[2:], isMode) {
		return allParts(argv)
	}
	return onePart(argv)
}
