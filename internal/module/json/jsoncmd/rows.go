package jsoncmd

import (
	"bytes"

	"sigrun/internal/command"
)

const (
	jsonLookup   = "O(log N) per match in a document of size N"
	jsonTransfer = "O(M + log N) per match for values of size M in a document of size N"
)

// rows are the rows of the module ReJSON. Writers need read access too, because a filter
// in their path tests the content.
var rows = []*command.Spec{
	{
		Name: "json.arrappend", Arity: -4, Since: "1.0.0",
		Flags: command.Write | command.DenyOOM | command.OfValue, Categories: command.CatJSON,
		Keys:       keySpecs(keyAt(1, command.KeyRW|command.KeyAccess|command.KeyUpdate)),
		Summary:    "Appends values to arrays.",
		Complexity: jsonTransfer,
		Args:       argList(keyArg("key"), textArg("path"), textArg("value").many()),
	},
	{
		Name: "json.arrindex", Arity: -4, Since: "1.0.0",
		Flags: command.ReadOnly | command.OfValue, Categories: command.CatJSON,
		Keys:       keySpecs(keyAt(1, command.KeyRO|command.KeyAccess)),
		Summary:    "Finds the first position of a value in arrays.",
		Complexity: "O(N) per array of size N",
		Args:       argList(keyArg("key"), textArg("path"), textArg("value"), blockArg("range", integerArg("start"), integerArg("stop").opt()).opt()),
	},
	{
		Name: "json.arrinsert", Arity: -5, Since: "1.0.0",
		Flags: command.Write | command.DenyOOM | command.OfValue, Categories: command.CatJSON,
		Keys:       keySpecs(keyAt(1, command.KeyRW|command.KeyAccess|command.KeyUpdate)),
		Summary:    "Inserts values into arrays.",
		Complexity: jsonTransfer,
		Args:       argList(keyArg("key"), textArg("path"), integerArg("index"), textArg("value").many()),
	},
	{
		Name: "json.arrlen", Arity: -2, Since: "1.0.0",
		Flags: command.ReadOnly | command.OfValue, Categories: command.CatJSON,
		Keys:       keySpecs(keyAt(1, command.KeyRO|command.KeyAccess)),
		Summary:    "Returns the lengths of arrays.",
		Complexity: jsonLookup,
		Args:       argList(keyArg("key"), textArg("path").opt()),
	},
	{
		Name: "json.arrpop", Arity: -2, Since: "1.0.0",
		Flags: command.Write | command.OfValue, Categories: command.CatJSON,
		Keys:       keySpecs(keyAt(1, command.KeyRW|command.KeyAccess|command.KeyDelete)),
		Summary:    "Removes and returns an element of arrays.",
		Complexity: jsonTransfer,
		Args: argList(keyArg("key"), oneOfArg("format", tokenArg("STRINGS"), tokenArg("EXPAND1"), tokenArg("EXPAND")).after("FORMAT").opt(),
			blockArg("place", textArg("path"), integerArg("index").opt()).opt()),
	},
	{
		Name: "json.arrtrim", Arity: 5, Since: "1.0.0",
		Flags: command.Write | command.OfValue, Categories: command.CatJSON,
		Keys:       keySpecs(keyAt(1, command.KeyRW|command.KeyAccess|command.KeyDelete)),
		Summary:    "Keeps only a range of the elements of arrays.",
		Complexity: jsonTransfer,
		Args:       argList(keyArg("key"), textArg("path"), integerArg("start"), integerArg("stop")),
	},
	{
		Name: "json.clear", Arity: -2, Since: "2.0.0",
		Flags: command.Write | command.OfValue, Categories: command.CatJSON,
		Keys:       keySpecs(keyAt(1, command.KeyRW|command.KeyAccess|command.KeyDelete)),
		Summary:    "Empties arrays and objects, and sets numbers to 0.",
		Complexity: jsonTransfer,
		Args:       argList(keyArg("key"), textArg("path").opt()),
	},
	{
		Name: "json.debug", Arity: -2, Since: "1.0.0",
		Summary:    "Groups the subcommands that measure documents.",
		Complexity: "Depends on the subcommand",
		Sub: []*command.Spec{
			{
				Name: "json.debug|depth", Arity: 3, Since: "1.0.0",
				Flags: command.ReadOnly, Categories: command.CatJSON,
				Keys:       keySpecs(keyAt(2, command.KeyRO|command.KeyAccess)),
				Summary:    "Returns how deeply a document is nested.",
				Complexity: "O(N) for a document of size N",
				Args:       argList(keyArg("key")),
			},
			{
				Name: "json.debug|fields", Arity: -3, Since: "1.0.0",
				Flags: command.ReadOnly, Categories: command.CatJSON,
				Keys:       keySpecs(keyAt(2, command.KeyRO|command.KeyAccess)),
				Summary:    "Counts the values inside values.",
				Complexity: jsonTransfer,
				Args:       argList(keyArg("key"), textArg("path").opt()),
			},
			{
				Name: "json.debug|help", Arity: 2, Since: "1.0.0",
				Flags: command.Loading | command.Stale, Categories: command.CatJSON,
				Summary:    "Shows help for JSON.DEBUG.",
				Complexity: "O(1)",
			},
			{
				Name: "json.debug|memory", Arity: -3, Since: "1.0.0",
				Flags: command.ReadOnly, Categories: command.CatJSON,
				Keys:       keySpecs(keyAt(2, command.KeyRO|command.KeyAccess)),
				Summary:    "Returns the sizes of values in bytes.",
				Complexity: jsonTransfer,
				Args:       argList(keyArg("key"), textArg("path").opt()),
			},
		},
	},
	{
		Name: "json.del", Arity: -2, Since: "1.0.0",
		Synonyms: []command.Synonym{{Of: "json.forget"}},
		Flags:    command.Write | command.OfValue, Categories: command.CatJSON,
		Keys:       keySpecs(keyAt(1, command.KeyRW|command.KeyAccess|command.KeyDelete)),
		Summary:    "Deletes values, or the whole document.",
		Complexity: jsonTransfer,
		Args:       argList(keyArg("key"), textArg("path").opt()),
	},
	{
		Name: "json.forget", Arity: -2, Since: "1.0.0",
		Synonyms: []command.Synonym{{Of: "json.del"}},
		Flags:    command.Write | command.OfValue, Categories: command.CatJSON,
		Keys:       keySpecs(keyAt(1, command.KeyRW|command.KeyAccess|command.KeyDelete)),
		Summary:    "Does the same as JSON.DEL.",
		Complexity: jsonTransfer,
		Args:       argList(keyArg("key"), textArg("path").opt()),
	},
	{
		Name: "json.get", Arity: -2, Since: "1.0.0",
		Flags: command.ReadOnly | command.OfValue, Categories: command.CatJSON,
		Keys:       keySpecs(keyAt(1, command.KeyRO|command.KeyAccess)),
		Summary:    "Returns values of a document as JSON.",
		Complexity: jsonTransfer,
		Args: argList(keyArg("key"), textArg("indent").after("INDENT").opt(), textArg("newline").after("NEWLINE").opt(), textArg("space").after("SPACE").opt(),
			oneOfArg("format", tokenArg("STRING"), tokenArg("EXPAND1"), tokenArg("EXPAND")).after("FORMAT").opt(), tokenArg("NOESCAPE").opt(), textArg("path").opt().many()),
	},
	{
		Name: "json.merge", Arity: -4, Since: "2.6.0",
		Flags: command.Write | command.DenyOOM | command.OfValue, Categories: command.CatJSON,
		Keys:       keySpecs(keyAt(1, command.KeyRW|command.KeyAccess|command.KeyUpdate)),
		Summary:    "Applies a JSON merge patch to values.",
		Complexity: jsonTransfer,
		Args:       argList(keyArg("key"), textArg("path"), textArg("value"), oneOfArg("format", tokenArg("STRING"), tokenArg("JSON")).after("FORMAT").opt()),
	},
	{
		Name: "json.mget", Arity: -3, Since: "1.0.0",
		Flags: command.ReadOnly, Categories: command.CatJSON,
		Keys:       keySpecs(keySpan(1, -2, command.KeyRO|command.KeyAccess)),
		Summary:    "Returns the values at one path of several documents.",
		Complexity: jsonTransfer,
		Args:       argList(keyArg("key").many(), textArg("path")),
	},
	{
		Name: "json.mset", Arity: -4, Since: "2.6.0",
		Flags: command.Write | command.DenyOOM, Categories: command.CatJSON,
		Keys:       keySpecs(keySpanEvery(1, -1, 3, command.KeyRW|command.KeyAccess|command.KeyUpdate)),
		Summary:    "Sets values in several documents at once.",
		Complexity: jsonTransfer,
		Args:       argList(blockArg("triplet", keyArg("key"), textArg("path"), textArg("value")).many()),
	},
	{
		Name: "json.numincrby", Arity: 4, Since: "1.0.0",
		Flags: command.Write | command.OfValue, Categories: command.CatJSON,
		Keys:       keySpecs(keyAt(1, command.KeyRW|command.KeyAccess|command.KeyUpdate)),
		Summary:    "Adds to numbers.",
		Complexity: jsonLookup,
		Args:       argList(keyArg("key"), textArg("path"), doubleArg("value")),
	},
	{
		Name: "json.nummultby", Arity: 4, Since: "1.0.0",
		Flags: command.Write | command.OfValue, Categories: command.CatJSON,
		Keys:       keySpecs(keyAt(1, command.KeyRW|command.KeyAccess|command.KeyUpdate)),
		Summary:    "Multiplies numbers.",
		Complexity: jsonLookup,
		Args:       argList(keyArg("key"), textArg("path"), doubleArg("value")),
	},
	{
		Name: "json.numpowby", Arity: 4, Since: "1.0.0",
		Flags: command.Write | command.OfValue, Categories: command.CatJSON,
		Keys:       keySpecs(keyAt(1, command.KeyRW|command.KeyAccess|command.KeyUpdate)),
		Summary:    "Raises numbers to a power.",
		Complexity: jsonLookup,
		Args:       argList(keyArg("key"), textArg("path"), doubleArg("value")),
	},
	{
		Name: "json.objkeys", Arity: -2, Since: "1.0.0",
		Flags: command.ReadOnly | command.OfValue, Categories: command.CatJSON,
		Keys:       keySpecs(keyAt(1, command.KeyRO|command.KeyAccess)),
		Summary:    "Returns the names of the members of objects.",
		Complexity: "O(N) per object with N members",
		Args:       argList(keyArg("key"), textArg("path").opt()),
	},
	{
		Name: "json.objlen", Arity: -2, Since: "1.0.0",
		Flags: command.ReadOnly | command.OfValue, Categories: command.CatJSON,
		Keys:       keySpecs(keyAt(1, command.KeyRO|command.KeyAccess)),
		Summary:    "Counts the members of objects.",
		Complexity: jsonLookup,
		Args:       argList(keyArg("key"), textArg("path").opt()),
	},
	{
		Name: "json.resp", Arity: -2, Since: "1.0.0",
		Flags: command.ReadOnly | command.OfValue, Categories: command.CatJSON,
		Keys:       keySpecs(keyAt(1, command.KeyRO|command.KeyAccess)),
		Summary:    "Returns values as nested arrays of RESP.",
		Complexity: jsonTransfer,
		Args:       argList(keyArg("key"), textArg("path").opt()),
	},
	{
		Name: "json.set", Arity: -4, Since: "1.0.0",
		Flags: command.Write | command.DenyOOM | command.OfValue, Categories: command.CatJSON,
		Keys:       keySpecs(keyAt(1, command.KeyRW|command.KeyAccess|command.KeyUpdate)),
		Summary:    "Creates a document, or sets values in it.",
		Complexity: jsonTransfer,
		Args: argList(keyArg("key"), textArg("path"), textArg("value"), oneOfArg("condition", tokenArg("NX"), tokenArg("XX")).opt(),
			oneOfArg("fpha", tokenArg("BF16"), tokenArg("FP16"), tokenArg("FP32"), tokenArg("FP64")).after("FPHA").opt(),
			oneOfArg("format", tokenArg("STRING"), tokenArg("JSON")).after("FORMAT").opt()),
	},
	{
		Name: "json.strappend", Arity: -3, Since: "1.0.0",
		Flags: command.Write | command.DenyOOM | command.OfValue, Categories: command.CatJSON,
		Keys:       keySpecs(keyAt(1, command.KeyRW|command.KeyAccess|command.KeyUpdate)),
		Summary:    "Appends to strings.",
		Complexity: jsonTransfer,
		Args:       argList(keyArg("key"), textArg("path").opt(), textArg("value")),
	},
	{
		Name: "json.strlen", Arity: -2, Since: "1.0.0",
		Flags: command.ReadOnly | command.OfValue, Categories: command.CatJSON,
		Keys:       keySpecs(keyAt(1, command.KeyRO|command.KeyAccess)),
		Summary:    "Returns the lengths of strings in bytes.",
		Complexity: jsonLookup,
		Args:       argList(keyArg("key"), textArg("path").opt()),
	},
	{
		Name: "json.toggle", Arity: 3, Since: "2.0.0",
		Flags: command.Write | command.OfValue, Categories: command.CatJSON,
		Keys:       keySpecs(keyAt(1, command.KeyRW|command.KeyAccess|command.KeyUpdate)),
		Summary:    "Negates booleans.",
		Complexity: jsonLookup,
		Args:       argList(keyArg("key"), textArg("path")),
	},
	{
		Name: "json.type", Arity: -2, Since: "1.0.0",
		Flags: command.ReadOnly | command.OfValue, Categories: command.CatJSON,
		Keys:       keySpecs(keyAt(1, command.KeyRO|command.KeyAccess)),
		Summary:    "Returns the types of values.",
		Complexity: jsonLookup,
		Args:       argList(keyArg("key"), textArg("path").opt()),
	},
}

func keySpecs(specs ...command.KeySpec) []command.KeySpec { return specs }

func keyAt(pos int, f command.KeyFlag) command.KeySpec { return keySpan(pos, 0, f) }

func keySpan(pos, last int, f command.KeyFlag) command.KeySpec { return keySpanEvery(pos, last, 1, f) }

func keySpanEvery(pos, last, step int, f command.KeyFlag) command.KeySpec {
	return command.KeySpec{Flags: f, Search: command.SearchIndex, Pos: pos, Find: command.FindRange, Last: last, Step: step}
}

type rowArg command.Arg

func argList(list ...rowArg) (out []command.Arg) {
	for _, a := range list {
		out = append(out, command.Arg(a))
	}
	return out
}

func keyArg(name string) rowArg     { return rowArg{Name: name, Type: command.ArgKey, KeySpec: 1} }
func textArg(name string) rowArg    { return rowArg{Name: name, Type: command.ArgString} }
func integerArg(name string) rowArg { return rowArg{Name: name, Type: command.ArgInteger} }
func doubleArg(name string) rowArg  { return rowArg{Name: name, Type: command.ArgDouble} }
func tokenArg(token string) rowArg {
	return rowArg{Name: string(bytes.ToLower([]byte(token))), Type: command.ArgPureToken, Token: token}
}
func oneOfArg(name string, list ...rowArg) rowArg {
	return rowArg{Name: name, Type: command.ArgOneOf, Sub: argList(list...)}
}
func blockArg(name string, list ...rowArg) rowArg {
	return rowArg{Name: name, Type: command.ArgBlock, Sub: argList(list...)}
}

func (a rowArg) after(token string) rowArg { a.Token = token; return a }
func (a rowArg) opt() rowArg               { a.Flags |= command.Optional; return a }
func (a rowArg) many() rowArg              { a.Flags |= command.Multiple; return a }
