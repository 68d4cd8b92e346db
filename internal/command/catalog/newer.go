package catalog

import "sigrun/internal/command/getkeys"

// This file has the commands that Valkey 9.2 and Redis 8 have added to the basic types. Since is Valkey's version if
// both have the command, and otherwise Redis's.

var newerStringRows = rows{
	{
		Name: "delex", Arity: -2, Since: "9.2.0",
		Flags: write | fast, Categories: catString,
		GetKeys:    getkeys.DelEx,
		Keys:       keys(at(1, rw|remove|variable)),
		Summary:    "Removes a key, optionally only if its value or its digest passes a comparison.",
		Complexity: "O(1) without a condition, otherwise O(N) for N bytes in the value",
		Syntax:     "key:key [condition:(IFEQ=ifeq-value | IFNE=ifne-value | IFDEQ=ifdeq-digest | IFDNE=ifdne-digest)]",
	},
	{
		Name: "digest", Arity: 2, Since: "8.4.0",
		Flags: readOnly | fast, Categories: catString,
		Keys:       keys(at(1, ro|access)),
		Summary:    "Returns the XXH3 hash of a string, as 16 hexadecimal digits.",
		Complexity: "O(N) for N bytes in the value",
		Syntax:     "key:key",
	},
	{
		Name: "increx", Arity: -2, Since: "9.2.0",
		Flags: write | denyOOM | fast, Categories: catString,
		Keys:       keys(at(1, rw|access|update)),
		Summary:    "Adds to the number at a key within bounds, and can set its expiry.",
		Complexity: "O(1)",
		Syntax: "key:key [condition:(NX | XX)] [increment:(BYINT=integer:int | BYFLOAT=float:double)] " +
			"[LBOUND=lowerbound] [UBOUND=upperbound] [SATURATE] [expiration:(EX=seconds:int | PX=milliseconds:int | " +
			"EXAT=unix-time-seconds:time | PXAT=unix-time-milliseconds:time | PERSIST)] [ENX]",
	},
}

// The parts of the syntax that LMOVEM and BLMOVEM share.
const (
	listMoveEnds  = "source:key destination:key2 wherefrom:(LEFT | RIGHT) whereto:(LEFT | RIGHT) "
	listMoveCount = "[how-many:(selector:(COUNT=count:int | EXACTLY=exactly:int) ordering:(OBO | BULK))]"
)

var newerListRows = rows{
	{
		Name: "blmovem", Arity: -6, Since: "8.10.0",
		Flags: write | denyOOM | blocking, Categories: catList, Parts: onePart,
		Keys:       keys(at(1, rw|access|remove), at(2, rw|insert)),
		Summary:    "Moves several elements from one list to another, blocking until there are enough.",
		Complexity: "O(N) for N elements moved",
		Syntax:     listMoveEnds + "timeout:double " + listMoveCount,
	},
	{
		Name: "lmovem", Arity: -5, Since: "8.10.0",
		Flags: write | denyOOM, Categories: catList, Parts: onePart,
		Keys:       keys(at(1, rw|access|remove), at(2, rw|insert)),
		Summary:    "Moves several elements from one end of a list to one end of another.",
		Complexity: "O(N) for N elements moved",
		Syntax:     listMoveEnds + listMoveCount,
	},
}

var newerSetRows = rows{
	{
		Name: "sdiffcard", Arity: -3, Since: "8.10.0",
		Flags: readOnly | movableKeys, Categories: catSet,
		Keys:       keys(counted(1, ro|access)),
		Summary:    "Counts the members of the first set that no other has.",
		Complexity: "O(N) for N members in all sets",
		Syntax:     "numkeys:int key:key ... [LIMIT=limit:int]",
	},
	{
		Name: "sunioncard", Arity: -3, Since: "8.10.0",
		Flags: readOnly | movableKeys, Categories: catSet,
		Keys:       keys(counted(1, ro|access)),
		Summary:    "Counts the members that are in any of the sets.",
		Complexity: "O(N) for N members in all sets",
		Syntax:     "numkeys:int key:key ... [APPROX] [LIMIT=limit:int]",
	},
}

var newerSortedSetRows = rows{
	{
		Name: "bzmove", Arity: -5, Since: "8.12.0",
		Flags: write | denyOOM | blocking, Categories: catSortedSet, Parts: countedParts,
		Keys:       keys(at(1, rw|access|remove), at(2, rw|update)),
		Summary:    "Moves the lowest or highest members to another sorted set, blocking if there are none.",
		Complexity: "O(K*log(N)) for K members moved and N in the larger set",
		Syntax:     "source:key destination:key2 where:(MIN | MAX) timeout:double [COUNT=count:int]",
	},
	{
		Name: "zmove", Arity: -4, Since: "8.12.0",
		Flags: write | denyOOM, Categories: catSortedSet,
		Keys:       keys(at(1, rw|access|remove), at(2, rw|update)),
		Summary:    "Moves the lowest or highest members, or a range of scores, to another sorted set.",
		Complexity: "O(K*log(N)) for K members moved and N in the larger set",
		Syntax: "source:key destination:key2 " +
			"selection:(MIN | MAX | score-range:(BYSCORE score-min:double score-max:double)) [COUNT=count:int]",
	},
	{
		Name: "zmovemember", Arity: -6, Since: "8.12.0",
		Flags: write | denyOOM, Categories: catSortedSet, Parts: namedParts,
		Keys:       keys(at(1, rw|access|remove), at(2, rw|update)),
		Summary:    "Moves the named members to another sorted set.",
		Complexity: "O(K*log(N)) for K members named and N in the larger set",
		Syntax:     "source:key destination:key2 [condition:(NX | XX)] MEMBERS=members:(num-members:int member ...)",
	},
}
