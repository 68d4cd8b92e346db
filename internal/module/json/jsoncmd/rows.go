package jsoncmd

import (
	"bytes"

	"sigrun/internal/command"
)

// The flags of the commands that work on one document.
const (
	reads  = command.ReadOnly | command.OfValue
	writes = command.Write | command.OfValue
	grows  = writes | command.DenyOOM
)

// What commands do with their keys. Writers need read access too, because a filter in their path tests the content.
const (
	accessed = command.KeyRO | command.KeyAccess
	updated  = command.KeyRW | command.KeyAccess | command.KeyUpdate
	shrunk   = command.KeyRW | command.KeyAccess | command.KeyDelete
)

const (
	lookupCost   = "O(log N) per match in a document of size N"
	transferCost = "O(M + log N) per match for values of size M in a document of size N"
)

// partsOfPath is the command.PartsFunc of a write that changes what its path matches. With one match, that copies the
// nodes on the way to it.
func partsOfPath(argv [][]byte) int {
	const partsPerStep = 16 // a part is a fraction of a node, and each container is a tree of a few levels
	path := argv[2]
	if bytes.ContainsAny(path, "*?:,") || bytes.Contains(path, []byte("..")) {
		return command.AllParts(argv)
	}
	return partsPerStep * (1 + bytes.Count(path, []byte(".")) + bytes.Count(path, []byte("[")))
}

var rows = []*command.Spec{
	{
		Name: "json.arrappend", Since: "1.0.0", Flags: grows, Parts: partsOfPath,
		Categories: command.CatJSON,
		Keys:       command.KeyAt(1, updated),
		Summary:    "Appends values to arrays.",
		Complexity: transferCost,
		Syntax:     "key:key path value ...",
	},
	{
		Name: "json.arrindex", Since: "1.0.0", Flags: reads,
		Categories: command.CatJSON,
		Keys:       command.KeyAt(1, accessed),
		Summary:    "Finds the first position of a value in arrays.",
		Complexity: "O(N) per array of size N",
		Syntax:     "key:key path value [range:(start:int [stop:int])]",
	},
	{
		Name: "json.arrinsert", Since: "1.0.0", Flags: grows,
		Categories: command.CatJSON,
		Keys:       command.KeyAt(1, updated),
		Summary:    "Inserts values into arrays.",
		Complexity: transferCost,
		Syntax:     "key:key path index:int value ...",
	},
	{
		Name: "json.arrlen", Since: "1.0.0", Flags: reads,
		Categories: command.CatJSON,
		Keys:       command.KeyAt(1, accessed),
		Summary:    "Returns the lengths of arrays.",
		Complexity: lookupCost,
		Syntax:     "key:key [path]",
	},
	{
		Name: "json.arrpop", Since: "1.0.0", Flags: writes,
		Categories: command.CatJSON,
		Keys:       command.KeyAt(1, shrunk),
		Summary:    "Removes and returns an element of arrays.",
		Complexity: transferCost,
		Syntax:     "key:key [FORMAT=format:(STRINGS | EXPAND1 | EXPAND)] [place:(path [index:int])]",
	},
	{
		Name: "json.arrtrim", Since: "1.0.0", Flags: writes,
		Categories: command.CatJSON,
		Keys:       command.KeyAt(1, shrunk),
		Summary:    "Keeps only a range of the elements of arrays.",
		Complexity: transferCost,
		Syntax:     "key:key path start:int stop:int",
	},
	{
		Name: "json.clear", Since: "2.0.0", Flags: writes,
		Categories: command.CatJSON,
		Keys:       command.KeyAt(1, shrunk),
		Summary:    "Empties arrays and objects, and sets numbers to 0.",
		Complexity: transferCost,
		Syntax:     "key:key [path]",
	},
	{
		Name: "json.debug", Arity: -2, Since: "1.0.0",
		Summary:    "Groups the subcommands that measure documents.",
		Complexity: "Depends on the subcommand",
		Sub: []*command.Spec{
			{
				Name: "json.debug|depth", Since: "1.0.0", Flags: command.ReadOnly,
				Categories: command.CatJSON,
				Keys:       command.KeyAt(2, accessed),
				Summary:    "Returns how deeply a document is nested.",
				Complexity: "O(N) for a document of size N",
				Syntax:     "key:key",
			},
			{
				Name: "json.debug|fields", Since: "1.0.0", Flags: command.ReadOnly,
				Categories: command.CatJSON,
				Keys:       command.KeyAt(2, accessed),
				Summary:    "Counts the values inside values.",
				Complexity: transferCost,
				Syntax:     "key:key [path]",
			},
			{
				Name: "json.debug|help", Since: "1.0.0", Flags: command.Loading | command.Stale,
				Categories: command.CatJSON,
				Summary:    "Shows help for JSON.DEBUG.",
				Complexity: "O(1)",
			},
			{
				Name: "json.debug|memory", Since: "1.0.0", Flags: command.ReadOnly,
				Categories: command.CatJSON,
				Keys:       command.KeyAt(2, accessed),
				Summary:    "Returns the sizes of values in bytes.",
				Complexity: transferCost,
				Syntax:     "key:key [path]",
			},
		},
	},
	{
		Name: "json.del", Since: "1.0.0", Flags: writes,
		Categories: command.CatJSON,
		Synonyms:   []command.Synonym{{Of: "json.forget"}},
		Keys:       command.KeyAt(1, shrunk),
		Summary:    "Deletes values, or the whole document.",
		Complexity: transferCost,
		Syntax:     "key:key [path]",
	},
	{
		Name: "json.forget", Since: "1.0.0", Flags: writes,
		Categories: command.CatJSON,
		Synonyms:   []command.Synonym{{Of: "json.del"}},
		Keys:       command.KeyAt(1, shrunk),
		Summary:    "Does the same as JSON.DEL.",
		Complexity: transferCost,
		Syntax:     "key:key [path]",
	},
	{
		Name: "json.get", Since: "1.0.0", Flags: reads,
		Categories: command.CatJSON,
		Keys:       command.KeyAt(1, accessed),
		Summary:    "Returns values of a document as JSON.",
		Complexity: transferCost,
		Syntax: "key:key [INDENT=indent] [NEWLINE=newline] [SPACE=space] " +
			"[FORMAT=format:(STRING | EXPAND1 | EXPAND)] [NOESCAPE] [path ...]",
	},
	{
		Name: "json.merge", Since: "2.6.0", Flags: grows,
		Categories: command.CatJSON,
		Keys:       command.KeyAt(1, updated),
		Summary:    "Applies a JSON merge patch to values.",
		Complexity: transferCost,
		Syntax:     "key:key path value [FORMAT=format:(STRING | JSON)]",
	},
	{
		Name: "json.mget", Since: "1.0.0", Flags: command.ReadOnly,
		Categories: command.CatJSON,
		Keys: []command.KeySpec{
			{Flags: accessed, Search: command.SearchIndex, Pos: 1, Find: command.FindRange, Last: -2, Step: 1},
		},
		Summary:    "Returns the values at one path of several documents.",
		Complexity: transferCost,
		Syntax:     "key:key ... path",
	},
	{
		Name: "json.mset", Since: "2.6.0", Flags: command.Write | command.DenyOOM,
		Categories: command.CatJSON,
		Keys: []command.KeySpec{
			{Flags: updated, Search: command.SearchIndex, Pos: 1, Find: command.FindRange, Last: -1, Step: 3},
		},
		Summary:    "Sets values in several documents at once.",
		Complexity: transferCost,
		Syntax:     "triplet:(key:key path value) ...",
	},
	{
		Name: "json.numincrby", Since: "1.0.0", Flags: writes, Parts: partsOfPath,
		Categories: command.CatJSON,
		Keys:       command.KeyAt(1, updated),
		Summary:    "Adds to numbers.",
		Complexity: lookupCost,
		Syntax:     "key:key path value:double",
	},
	{
		Name: "json.nummultby", Since: "1.0.0", Flags: writes, Parts: partsOfPath,
		Categories: command.CatJSON,
		Keys:       command.KeyAt(1, updated),
		Summary:    "Multiplies numbers.",
		Complexity: lookupCost,
		Syntax:     "key:key path value:double",
	},
	{
		Name: "json.numpowby", Since: "1.0.0", Flags: writes,
		Categories: command.CatJSON,
		Keys:       command.KeyAt(1, updated),
		Summary:    "Raises numbers to a power.",
		Complexity: lookupCost,
		Syntax:     "key:key path value:double",
	},
	{
		Name: "json.objkeys", Since: "1.0.0", Flags: reads,
		Categories: command.CatJSON,
		Keys:       command.KeyAt(1, accessed),
		Summary:    "Returns the names of the members of objects.",
		Complexity: "O(N) per object with N members",
		Syntax:     "key:key [path]",
	},
	{
		Name: "json.objlen", Since: "1.0.0", Flags: reads,
		Categories: command.CatJSON,
		Keys:       command.KeyAt(1, accessed),
		Summary:    "Counts the members of objects.",
		Complexity: lookupCost,
		Syntax:     "key:key [path]",
	},
	{
		Name: "json.resp", Since: "1.0.0", Flags: reads,
		Categories: command.CatJSON,
		Keys:       command.KeyAt(1, accessed),
		Summary:    "Returns values as nested arrays of RESP.",
		Complexity: transferCost,
		Syntax:     "key:key [path]",
	},
	{
		Name: "json.set", Since: "1.0.0", Flags: grows, Parts: partsOfPath,
		Categories: command.CatJSON,
		Keys:       command.KeyAt(1, updated),
		Summary:    "Creates a document, or sets values in it.",
		Complexity: transferCost,
		Syntax: "key:key path value [condition:(NX | XX)] [FPHA=fpha:(BF16 | FP16 | FP32 | FP64)] " +
			"[FORMAT=format:(STRING | JSON)]",
	},
	{
		Name: "json.strappend", Since: "1.0.0", Flags: grows,
		Categories: command.CatJSON,
		Keys:       command.KeyAt(1, updated),
		Summary:    "Appends to strings.",
		Complexity: transferCost,
		Syntax:     "key:key [path] value",
	},
	{
		Name: "json.strlen", Since: "1.0.0", Flags: reads,
		Categories: command.CatJSON,
		Keys:       command.KeyAt(1, accessed),
		Summary:    "Returns the lengths of strings in bytes.",
		Complexity: lookupCost,
		Syntax:     "key:key [path]",
	},
	{
		Name: "json.toggle", Since: "2.0.0", Flags: writes, Parts: partsOfPath,
		Categories: command.CatJSON,
		Keys:       command.KeyAt(1, updated),
		Summary:    "Negates booleans.",
		Complexity: lookupCost,
		Syntax:     "key:key path",
	},
	{
		Name: "json.type", Since: "1.0.0", Flags: reads,
		Categories: command.CatJSON,
		Keys:       command.KeyAt(1, accessed),
		Summary:    "Returns the types of values.",
		Complexity: lookupCost,
		Syntax:     "key:key [path]",
	},
}
