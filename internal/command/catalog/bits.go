package catalog

import "sigrun/internal/command/getkeys"

// bitmapRows are the rows of the group bitmap.
var bitmapRows = rows{
	{
		Name: "bitcount", Arity: -2, Since: "2.6.0",
		Flags: readOnly, Categories: catBitmap,
		Keys:       keys(at(1, ro|access)),
		Summary:    "Counts the set bits in a string or in a range of it.",
		Complexity: "O(N) for N bytes examined",
		History:    history{{"7.0.0", "BYTE and BIT"}, {"8.0.0", "end is optional"}},
		Syntax:     "key:key [range:(start:int [end-unit-block:(end:int [unit:(BYTE | BIT) {since 7.0.0}])])]",
	},
	{
		Name: "bitfield", Arity: -2, Since: "3.2.0",
		Flags: write | denyOOM | editsString, Categories: catBitmap,
		GetKeys: getkeys.Bitfield,
		Keys: keys(noted(at(1, rw|access|update|variable),
			"This command allows both access and modification of the key")),
		Summary:    "Reads, sets and adds to integers of any width inside a string.",
		Complexity: "O(1) per operation",
		Syntax: "key:key [operation:(GET=get-block:(encoding offset:int) | " +
			"write:([OVERFLOW=overflow-block:(WRAP | SAT | FAIL)] " +
			"write-operation:(SET=set-block:(encoding offset:int value:int) | " +
			"INCRBY=incrby-block:(encoding offset:int increment:int)))) ...]",
	},
	{
		Name: "bitfield_ro", Arity: -2, Since: "6.0.0",
		Flags: readOnly | fast, Categories: catBitmap,
		Keys:       keys(at(1, ro|access)),
		Summary:    "Reads integers of any width inside a string.",
		Complexity: "O(1) per operation",
		Syntax:     "key:key [GET=get-block:(encoding offset:int) ... {repeat-token}]",
	},
	{
		Name: "bitop", Arity: -4, Since: "2.6.0",
		Flags: write | denyOOM, Categories: catBitmap,
		Keys:       keys(at(2, ow|update), span(3, -1, ro|access)),
		Summary:    "Combines strings bit by bit and stores the result.",
		Complexity: "O(N) for N bytes in the longest string",
		Syntax: "operation:(AND | OR | XOR | NOT | DIFF {since 8.2.0} | DIFF1 {since 8.2.0} | ANDOR {since 8.2.0} | " +
			"ONE {since 8.2.0}) destkey:key key:key2 ...",
	},
	{
		Name: "bitpos", Arity: -3, Since: "2.8.7",
		Flags: readOnly, Categories: catBitmap,
		Keys:       keys(at(1, ro|access)),
		Summary:    "Finds the first 1 or 0 bit in a string.",
		Complexity: "O(N) for N bytes examined",
		History:    history{{"7.0.0", "BYTE and BIT"}},
		Syntax:     "key:key bit:int [range:(start:int [end-unit-block:(end:int [unit:(BYTE | BIT) {since 7.0.0}])])]",
	},
	{
		Name: "getbit", Arity: 3, Since: "2.2.0",
		Flags: readOnly | fast, Categories: catBitmap,
		Keys:       keys(at(1, ro|access)),
		Summary:    "Reads one bit of a string.",
		Complexity: "O(1)",
		Syntax:     "key:key offset:int",
	},
	{
		Name: "setbit", Arity: 4, Since: "2.2.0",
		Flags: write | denyOOM | editsString, Categories: catBitmap,
		Keys:       keys(at(1, rw|access|update)),
		Summary:    "Writes one bit of a string and returns its old value.",
		Complexity: "O(1)",
		Syntax:     "key:key offset:int value:int",
	},
}
