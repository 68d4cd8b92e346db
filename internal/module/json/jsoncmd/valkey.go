package jsoncmd

import (
	"bytes"
	"cmp"
	"errors"
	"slices"
	"strings"

	"sigrun/internal/command"
	"sigrun/internal/module"
	"sigrun/internal/module/json/jsondoc"
	"sigrun/internal/module/json/jsonpath"
	"sigrun/internal/net/resp"
)

// This file has the replies in which valkey-json differs from RedisJSON, for the clients that expect those.
// finishEmptied has the only difference in what a command changes.

func (c *call) forValkey() bool { return module.ForValkey(c.ctx) }

// resp2Commands lists the commands for which RedisJSON has a different reply in RESP3, while valkey-json keeps the
// RESP2 form.
var resp2Commands = []string{"json.numincrby", "json.nummultby", "json.numpowby", "json.resp", "json.type"}

// Errors of valkey-json that each replace several RedisJSON errors.
const (
	errValkeyNoKey    = command.ReplyError("NONEXISTENT Document key does not exist")
	errValkeyNoPath   = command.ReplyError("NONEXISTENT JSON path does not exist")
	errValkeyOverflow = command.ReplyError("OVERFLOW The result would overflow")
	errValkeyBounds   = command.ReplyError("OUTOFBOUNDARIES Array index is out of bounds")
	errValkeyTooDeep  = command.ReplyError("LIMIT Document path nesting limit is exceeded")
)

var valkeyErrors = map[command.ReplyError]command.ReplyError{
	errNoKey:          errValkeyNoKey,
	errOverflow:       errValkeyOverflow,
	errNotFinite:      errValkeyOverflow,
	errOutOfBounds:    errValkeyBounds,
	errNoElement:      errValkeyBounds,
	errTooDeep:        errValkeyTooDeep,
	errTooLarge:       "LIMIT Document size limit is exceeded",
	errWrongType:      "WRONGTYPE Not a JSON document key",
	errNotInteger:     "WRONGTYPE Value is not an integer",
	errBadOperand:     "WRONGTYPE Value is not a number",
	errNotAtRoot:      "SYNTAXERR A new Valkey key's path must be root",
	command.ErrSyntax: "SYNTAXERR Command syntax error",
}

// kindNames are the words of valkey-json for what a command works on.
var kindNames = map[kindSet]string{
	aString: "a string", aBool: "a bool", aNumber: "a number", anArray: "an array", anObject: "an object",
}

func errValkeyWrongKind(wanted kindSet) error {
	return command.ReplyError("WRONGTYPE JSON element is not " + kindNames[wanted])
}

// valkeyError translates an error. Programs tell errors apart by their codes, so those matter more than the words.
func valkeyError(err error) error {
	text := err.Error()
	_, isBadPath := errors.AsType[*jsonpath.SyntaxError](err)
	switch {
	case isBadPath:
		return command.ReplyError("SYNTAXERR Invalid JSON path")
	case valkeyErrors[command.ReplyError(text)] != "":
		return valkeyErrors[command.ReplyError(text)]
	case strings.HasPrefix(text, noMatchStart):
		return errValkeyNoPath
	case strings.Contains(text, "recursion limit exceeded at line"):
		return errValkeyTooDeep
	case strings.HasPrefix(text, "WRONGTYPE"): // the error may quote user input that matches the next case
		return err
	case strings.Contains(text, " at line "):
		return command.ReplyError("SYNTAXERR Failed to parse JSON string: " + strings.TrimPrefix(text, withCode))
	}
	return err
}

// valkeyError translates an error to valkey-json's wording. It distinguishes a legacy path without a match from one
// whose matches have the wrong kind.
func (w *writer) valkeyError(err error) error {
	if strings.HasPrefix(err.Error(), noMatchStart) && len(w.matches.all) > 0 {
		return errValkeyWrongKind(w.wanted)
	}
	return valkeyError(err)
}

// answerForValkey replies as valkey-json does to a missing key, a missing path or a value of the wrong kind. For a
// legacy path, valkey-json skips ahead to the first match of a wanted kind.
func (r *reader) answerForValkey(m miss, wanted kindSet, describe format) error {
	name := r.ctx.Spec.Name
	switch {
	case m == wrongKind:
		found, err := r.findFirst(wanted)
		if !found {
			return cmp.Or(err, errValkeyWrongKind(wanted))
		}
		describe(r.out, r.first)
		return r.meter.chargeReply(0)
	case m == noMatch && name != "json.type" && name != "json.objkeys":
		return errValkeyNoPath
	case m != noMatch && name == "json.arrindex":
		return errValkeyNoKey
	}
	r.out.Null()
	return nil
}

// valkeyLegacyTarget returns the target about which a command replies to a legacy path. That is the first, for
// JSON.ARRPOP the first that is not empty, and for JSON.STRAPPEND the last.
func (w *writer) valkeyLegacyTarget() *match {
	i := 0
	switch w.ctx.Spec.Name {
	case "json.strappend":
		i = len(w.targets) - 1
	case "json.arrpop":
		i = max(0, slices.IndexFunc(w.targets, func(m *match) bool { return m.value.Len() > 0 }))
	}
	return w.targets[i]
}

// replyNoParent answers an assignment without NX or XX that has stored nothing, because the new member's parent is
// missing.
func (w *writer) replyNoParent() error {
	if w.forValkey() {
		return errValkeyNoPath
	}
	w.out.Null()
	return nil
}

// appendValkeyNumber appends a result of arithmetic. valkey-json gives a whole number no fraction.
func appendValkeyNumber(dst []byte, v jsondoc.Value) []byte {
	return bytes.TrimSuffix(v.AppendText(dst), []byte(".0"))
}

// writeBracketedPairs writes v in valkey-json's format of JSON.RESP. A container is an array that starts with its
// opening bracket, and each object member is a [name, value] pair.
func writeBracketedPairs(out *resp.Writer, v jsondoc.Value) {
	switch v.Kind() {
	case jsondoc.Array:
		out.Array(1 + v.Len())
		out.SimpleString("[")
		for element := range v.Elements() {
			writeBracketedPairs(out, element)
		}
	case jsondoc.Object:
		out.Array(1 + v.Len())
		out.SimpleString("{")
		for name, member := range v.Members() {
			out.Array(2)
			out.Bulk(name)
			writeBracketedPairs(out, member)
		}
	default:
		writeBracketed(out, v)
	}
}
