package jsoncmd

import (
	"errors"

	"sigrun/internal/command"
	"sigrun/internal/module/json/jsondoc"
	"sigrun/internal/module/json/jsonpath"
)

// These are the errors of RedisJSON. Some of them lack the usual code, or spell it differently.
const (
	errWrongType  = command.ReplyError("Existing key has wrong Redis type")
	errNoKey      = command.ReplyError("ERR could not perform this operation on a key that doesn't exist")
	errNotInteger = command.ReplyError("Couldn't parse as integer")
	errNotUTF8    = command.ReplyError("Couldn't parse as UTF-8 string")
	errTooDeep    = command.ReplyError("ERR recursion limit exceeded")

	errFormatRESP2  = command.ReplyError("ERR FORMAT argument is not supported on RESP2")
	errFormatLegacy = command.ReplyError("Legacy paths are supported only with FORMAT STRINGS")
	errReplyFormat  = command.ReplyError("ERR wrong reply format")
	errValueFormat  = command.ReplyError("ERR wrong format")
	errFloatType    = command.ReplyError("ERR invalid FPHA type")

	errNotAtRoot   = command.ReplyError("ERR new objects must be created at the root")
	errNotStatic   = command.ReplyError("Err wrong static path")
	errNoElement   = command.ReplyError("ERR array index out of range")
	errOutOfBounds = command.ReplyError("ERR index out of bounds")

	errBadOperand = command.ReplyError("bad input number")
	errOverflow   = command.ReplyError("ERR numeric overflow")
	errNotFinite  = command.ReplyError("ERR result is not a number")
)

// These enforce Sigrun's own limits.
const (
	errLongIndent = command.ReplyError("ERR INDENT is too long")
	errTooLarge   = command.ReplyError("ERR document exceeds maximum allowed size (json.max-document-size)")
	errTooMuch    = command.ReplyError("ERR added values exceed maximum allowed size (proto-max-bulk-len)")
)

// wrongKindSuffixes end the error for a legacy path that has no match of some kinds.
var wrongKindSuffixes = map[kindSet]string{
	aString:  " or not a string",
	aBool:    " or not a bool",
	aNumber:  " or does not contains a number",
	anArray:  " or not an array",
	anObject: " or not an object",
}

const noMatchStart = "ERR Path '"

// errNoMatch is the error for a path without a match of the wanted kinds, which may be anyKind.
//
// Like RedisJSON, some commands quote the path as the client wrote it, and others as a JSONPath.
func errNoMatch(path string, wanted kindSet) error {
	return command.ReplyError(noMatchStart + path + "' does not exist" + wrongKindSuffixes[wanted])
}

func errWrongKind(want jsondoc.Kind, found string) error {
	const start = "WRONGTYPE wrong type of path value - expected "
	return command.ReplyError(start + want.String() + " but found " + found)
}

// pathError turns an error of package jsonpath into the reply. It passes nil and all other errors through.
func pathError(err error) error {
	if err == nil {
		return nil
	}
	for _, lacksCode := range [...]error{jsonpath.ErrTooComplex, jsonpath.ErrProjection, jsonpath.ErrPattern} {
		if errors.Is(err, lacksCode) {
			return command.ReplyError("ERR " + err.Error())
		}
	}
	return err
}
