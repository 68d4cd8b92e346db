package catalog

import (
	"strings"

	"sigrun/internal/command/getkeys"
)

// stringRows are the rows of the group string.
var stringRows = rows{
	{
		Name: "append", Arity: 3, Since: "2.0.0",
		Flags: write | denyOOM | fast | editsString, Categories: catString,
		Keys:       keys(at(1, rw|insert)),
		Summary:    "Appends bytes to a string, creating the key if needed.",
		Complexity: "O(1) amortised over many appends",
		Syntax:     "key:key value",
	},
	{
		Name: "decr", Arity: 2, Since: "1.0.0",
		Flags: write | denyOOM | fast, Categories: catString,
		Keys:       keys(at(1, rw|access|update)),
		Summary:    "Subtracts one from the integer at a key. A missing key counts as 0.",
		Complexity: "O(1)",
		Syntax:     "key:key",
	},
	{
		Name: "decrby", Arity: 3, Since: "1.0.0",
		Flags: write | denyOOM | fast, Categories: catString,
		Keys:       keys(at(1, rw|access|update)),
		Summary:    "Subtracts a given amount from the integer at a key. A missing key counts as 0.",
		Complexity: "O(1)",
		Syntax:     "key:key decrement:int",
	},
	{
		Name: "delifeq", Arity: 3, Since: "9.0.0",
		Flags: write | fast, Categories: catString,
		Keys:       keys(at(1, rm|remove)),
		Summary:    "Removes a key if its value equals the given string.",
		Complexity: "O(1)",
		Syntax:     "key:key value",
	},
	{
		Name: "get", Arity: 2, Since: "1.0.0",
		Flags: readOnly | fast, Categories: catString,
		Keys:       keys(at(1, ro|access)),
		Summary:    "Reads a string.",
		Complexity: "O(1)",
		Syntax:     "key:key",
	},
	{
		Name: "getdel", Arity: 2, Since: "6.2.0",
		Flags: write | fast, Categories: catString,
		Keys:       keys(at(1, rw|access|remove)),
		Summary:    "Reads a string and removes its key.",
		Complexity: "O(1)",
		Syntax:     "key:key",
	},
	{
		Name: "getex", Arity: -2, Since: "6.2.0",
		Flags: write | fast | mayAddData, Categories: catString,
		Keys:       keys(noted(at(1, rw|access|update), "RW and UPDATE because it changes the TTL")),
		Summary:    "Reads a string and optionally sets or clears the expiry of its key.",
		Complexity: "O(1)",
		Syntax: "key:key [expiration:(EX=seconds:int | PX=milliseconds:int | EXAT=unix-time-seconds:time | " +
			"PXAT=unix-time-milliseconds:time | PERSIST)]",
	},
	{
		Name: "getrange", Arity: 4, Since: "2.4.0",
		Flags: readOnly, Categories: catString,
		Keys:       keys(at(1, ro|access)),
		Summary:    "Reads the bytes of a string between two offsets.",
		Complexity: "O(N) for N bytes returned",
		Syntax:     "key:key start:int end:int",
	},
	{
		Name: "getset", Arity: 3, Since: "1.0.0",
		Flags: write | denyOOM | fast, Categories: catString,
		Keys:       keys(at(1, rw|access|update)),
		Summary:    "Stores a new string and returns the previous one.",
		Complexity: "O(1)",
		Syntax:     "key:key value",
	},
	{
		Name: "incr", Arity: 2, Since: "1.0.0",
		Flags: write | denyOOM | fast, Categories: catString,
		Keys:       keys(at(1, rw|access|update)),
		Summary:    "Adds one to the integer at a key. A missing key counts as 0.",
		Complexity: "O(1)",
		Syntax:     "key:key",
	},
	{
		Name: "incrby", Arity: 3, Since: "1.0.0",
		Flags: write | denyOOM | fast, Categories: catString,
		Keys:       keys(at(1, rw|access|update)),
		Summary:    "Adds a given amount to the integer at a key. A missing key counts as 0.",
		Complexity: "O(1)",
		Syntax:     "key:key increment:int",
	},
	{
		Name: "incrbyfloat", Arity: 3, Since: "2.6.0",
		Flags: write | denyOOM | fast, Categories: catString,
		Keys:       keys(at(1, rw|access|update)),
		Summary:    "Adds a floating-point amount to the number at a key. A missing key counts as 0.",
		Complexity: "O(1)",
		Syntax:     "key:key increment:double",
	},
	{
		Name: "lcs", Arity: -3, Since: "7.0.0",
		Flags: readOnly, Categories: catString,
		Keys:       keys(span(1, 1, ro|access)),
		Summary:    "Compares two strings by their longest common subsequence.",
		Complexity: "O(N*M) for strings of lengths N and M",
		Syntax:     "key1:key key2:key [LEN] [IDX] [MINMATCHLEN=min-match-len:int] [WITHMATCHLEN]",
	},
	{
		Name: "mget", Arity: -2, Since: "1.0.0",
		Flags: readOnly | fast | optimistic, Categories: catString,
		Keys:       keys(span(1, -1, ro|access)),
		Tips:       tips("request_policy:multi_shard"),
		Summary:    "Reads the strings of several keys in one go.",
		Complexity: "O(N) for N keys",
		Syntax:     "key:key ...",
	},
	{
		Name: "mset", Arity: -3, Since: "1.0.1",
		Flags: write | denyOOM | noValues, Categories: catString,
		Keys:       keys(spanEvery(1, -1, 2, ow|update)),
		Tips:       tips("request_policy:multi_shard", "response_policy:all_succeeded"),
		Summary:    "Writes several strings in one go.",
		Complexity: "O(N) for N keys",
		Syntax:     "data:(key:key value) ...",
	},
	{
		Name: "msetex", Arity: -4, Since: "9.1.0",
		Flags: write | denyOOM | movableKeys | noValues, Categories: catString,
		Keys:       keys(countedEvery(1, 2, ow|update)),
		Tips:       tips("request_policy:multi_shard", "response_policy:all_succeeded"),
		Summary:    "Writes several strings with one condition and one expiry for all of them.",
		Complexity: "O(N) for N keys",
		Syntax: "numkeys:int data:(key:key value) ... [condition:(NX | XX)] [expiration:(EX=seconds:int | " +
			"PX=milliseconds:int | EXAT=unix-time-seconds:time | PXAT=unix-time-milliseconds:time | KEEPTTL)]",
	},
	{
		Name: "msetnx", Arity: -3, Since: "1.0.1",
		Flags: write | denyOOM | noValues, Categories: catString,
		Keys:       keys(spanEvery(1, -1, 2, ow|insert)),
		Summary:    "Writes several strings, unless any of the keys exists.",
		Complexity: "O(N) for N keys",
		Syntax:     "data:(key:key value) ...",
	},
	{
		Name: "psetex", Arity: 4, Since: "2.6.0",
		Flags: write | denyOOM | constantTime | noValues, Categories: catString,
		Keys:       keys(at(1, ow|update)),
		Summary:    "Stores a string with a time to live in milliseconds.",
		Complexity: "O(1)",
		Syntax:     "key:key milliseconds:int value",
	},
	{
		Name: "set", Arity: -3, Since: "1.0.0",
		Flags: write | denyOOM | constantTime | noValues, Categories: catString, ReadsValues: setReadsValue,
		GetKeys:    getkeys.Set,
		Keys:       keys(noted(at(1, rw|access|update|variable), "RW and ACCESS due to the optional `GET` argument")),
		Summary:    "Stores a string under a key, replacing any previous value.",
		Complexity: "O(1)",
		History: history{
			{"2.6.12", "EX, PX, NX and XX"},
			{"6.0.0", "KEEPTTL"},
			{"6.2.0", "GET, EXAT and PXAT"},
			{"7.0.0", "NX and GET can be combined"},
			{"8.1.0", "IFEQ"},
		},
		Syntax: "key:key value [condition:(NX {since 2.6.12} | XX {since 2.6.12} | " +
			"IFEQ=comparison-value {since 8.1.0} " +
			"{summary Sets the key's value only if the current value matches the specified comparison value.} | " +
			"IFNE=ifne-value {since 9.2.0} | IFDEQ=ifdeq-digest {since 8.4.0} | IFDNE=ifdne-digest {since 8.4.0})] " +
			"[GET {since 6.2.0}] " +
			"[expiration:(EX=seconds:int {since 2.6.12} | PX=milliseconds:int {since 2.6.12} | " +
			"EXAT=unix-time-seconds:time {since 6.2.0} | PXAT=unix-time-milliseconds:time {since 6.2.0} | " +
			"KEEPTTL {since 6.0.0})]",
	},
	{
		Name: "setex", Arity: 4, Since: "2.0.0",
		Flags: write | denyOOM | constantTime | noValues, Categories: catString,
		Keys:       keys(at(1, ow|update)),
		Summary:    "Stores a string with a time to live in seconds.",
		Complexity: "O(1)",
		Syntax:     "key:key seconds:int value",
	},
	{
		Name: "setnx", Arity: 3, Since: "1.0.0",
		Flags: write | denyOOM | fast | noValues, Categories: catString,
		Keys:       keys(at(1, ow|insert)),
		Summary:    "Stores a string, unless the key exists.",
		Complexity: "O(1)",
		Syntax:     "key:key value",
	},
	{
		Name: "setrange", Arity: 4, Since: "2.2.0",
		Flags: write | denyOOM | editsString, Categories: catString,
		Keys:       keys(at(1, rw|update)),
		Summary:    "Overwrites part of a string at an offset, padding with zero bytes if needed.",
		Complexity: "O(M) for M bytes written",
		Syntax:     "key:key offset:int value",
	},
	{
		Name: "strlen", Arity: 2, Since: "2.2.0",
		Flags: readOnly | fast | noValues, Categories: catString,
		Keys:       keys(at(1, ro)),
		Summary:    "Returns the length of a string in bytes.",
		Complexity: "O(1)",
		Syntax:     "key:key",
	},
	{
		Name: "substr", Arity: 4, Since: "1.0.0",
		Flags: readOnly, Categories: catString,
		Keys:       keys(at(1, ro|access)),
		Summary:    "Reads the bytes of a string between two offsets; the older name of GETRANGE.",
		Complexity: "O(N) for N bytes returned",
		Syntax:     "key:key start:int end:int",
	},
}

// setReadsValue reports whether a SET returns the old value, or compares it: all such options begin with G or I.
func setReadsValue(argv [][]byte) bool {
	for _, word := range argv[min(3, len(argv)):] {
		if len(word) > 0 && strings.ContainsRune("GgIi", rune(word[0])) {
			return true
		}
	}
	return false
}
