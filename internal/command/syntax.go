package command

import (
	"slices"
	"strings"
)

// A command that another server has accepted can fail here for two reasons: the data or the
// limits differ, or it has a form that this server does not know. Only the text of the reply
// tells which, and the texts are those of Valkey and the modules. A parser that meets an unknown
// option often takes it for the next ID or number, and complains about that.

// ErrorPhrases are parts of error replies, in lower case, by which [Spec.IsSyntaxError] tells the two reasons apart.
type ErrorPhrases struct {
	Syntax []string // occur in the replies to arguments that a command can't parse
	Data   []string // occur in replies that have a phrase of Syntax, but are about something else
}

// errorPhrases are those of the core, followed by those that the modules have added.
var errorPhrases = ErrorPhrases{
	Syntax: []string{
		// Any command.
		"syntax error", "wrong number of", "unknown", "unrecognized", "unsupported", "invalid", "bad arg",
		"couldn't parse", "cannot parse", "error parsing", "not compatible", "only support", "must be",
		"should be", "is not an integer", "is not a valid float", "is not a float", "expected",
		// The core.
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

// counters answer a stored value that is no number as they answer such an argument.
var counters = []string{"incr", "incrby", "incrbyfloat", "decr", "decrby"}

// IsSyntaxError reports whether reply, an error of s, means that the server does not understand
// the command line. It never does for a script, whose errors can have any text.
func (s *Spec) IsSyntaxError(reply string) bool {
	isNumberError := reply == string(ErrNotInteger) || reply == string(ErrNotFloat)
	if !s.Is(Write) || isNumberError && slices.Contains(counters, s.Name) {
		return false
	}
	text, _, _ := strings.Cut(strings.ToLower(reply), " '") // what is quoted comes from the client
	occurs := func(phrase string) bool { return strings.Contains(text, phrase) }
	return slices.ContainsFunc(errorPhrases.Syntax, occurs) && !slices.ContainsFunc(errorPhrases.Data, occurs)
}
