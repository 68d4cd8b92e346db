package command

import (
	"slices"
	"strings"
)

// A command that another server has accepted can fail here for two reasons: the data or the
// limits differ, or it has a form that this server does not know. Only the text of the reply
// tells which, and the texts are those of Valkey and the modules. A parser that meets an unknown
// option often takes it for the next ID or number, and complains about that.

// ErrorPhrases holds lower-case substrings of error replies. [Spec.IsSyntaxError] uses them to tell syntax errors from
// errors caused by data or limits.
type ErrorPhrases struct {
	Syntax []string // phrases that indicate a syntax error
	Data   []string // phrases that rule out a syntax error, overriding Syntax
}

// errorPhrases holds the phrases of the core commands, followed by those that modules add.
var errorPhrases = ErrorPhrases{
	Syntax: []string{
		// Phrases that any command may use.
		"syntax error", "wrong number of", "unknown", "unrecognized", "unsupported", "invalid", "bad arg",
		"couldn't parse", "cannot parse", "error parsing", "not compatible", "only support", "must be",
		"should be", "is not an integer", "is not a valid float", "is not a float", "expected",
		// Phrases of specific core commands.
		"not valid string range", "need numeric", "exactly one of", "must be called", "wrong restore policy",
		"option supports", "unbalanced", "payload version", "bad data format",
	},
	Data: []string{
		"wrongtype", "invalidobj", "hash value is not", "invalid expire time", "invalid longitude",
		"the id specified in", "bit offset is not",
	},
}

// AddErrorPhrases adds the phrases of a module. They count for all commands, because one module may pass on the errors
// of another. Call it only while the program initializes.
func AddErrorPhrases(p ErrorPhrases) {
	errorPhrases.Syntax = append(errorPhrases.Syntax, p.Syntax...)
	errorPhrases.Data = append(errorPhrases.Data, p.Data...)
}

// counters lists the commands that return the same error for a non-numeric stored value as for a non-numeric argument.
var counters = []string{"incr", "incrby", "incrbyfloat", "decr", "decrby"}

// IsSyntaxError reports whether reply, an error from s, means that the server could not parse the command line. It is
// false for commands without the flag Write, including scripts, whose errors can have any text.
func (s *Spec) IsSyntaxError(reply string) bool {
	isNumberError := reply == string(ErrNotInteger) || reply == string(ErrNotFloat)
	if !s.Is(Write) || isNumberError && slices.Contains(counters, s.Name) {
		return false
	}
	text, _, _ := strings.Cut(strings.ToLower(reply), " '") // ignore quoted client input
	occurs := func(phrase string) bool { return strings.Contains(text, phrase) }
	return slices.ContainsFunc(errorPhrases.Syntax, occurs) && !slices.ContainsFunc(errorPhrases.Data, occurs)
}
