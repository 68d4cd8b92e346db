package testkit

import "strings"

// Show formats a reply on one line, and keeps the RESP type of every value:
//
//	+OK   -ERR syntax error   :1   ,2.5   #t     the type's sign and the text
//	"a\r\n"   ="txt:a"                           a bulk and a verbatim string, as [Quote] writes them
//	$nil   *nil   _nil                           the two nulls of RESP2, and that of RESP3
//	*[:1 "a"]   %["k" "v"]   ~["m"]   >["x"]     an array, a map, a set and a push message
//	|["k" "v"]:1                                 an attribute, and the reply that it belongs to
//
// Text after a sign is quoted where it would be ambiguous otherwise, as in *[+"two words"].
func Show(r Reply) string {
	if len(r.Attrs) == 0 && isPlainLine(r.Text) && (r.Kind == Status || r.IsError()) {
		return string(r.Kind) + r.Text
	}
	return showValue(r)
}

// IsAggregate reports whether r is an array, a map, a set or a push message, and is not null.
func (r Reply) IsAggregate() bool {
	_, found := aggregateForms[r.Kind]
	return found && !r.Nil
}

func showValue(r Reply) string {
	var attribute string
	if len(r.Attrs) > 0 {
		attribute = string(Attribute) + showElements(r.Attrs)
	}

	sign := attribute + string(r.Kind)
	switch {
	case r.Nil:
		return sign + "nil"
	case r.IsAggregate():
		return sign + showElements(r.Elems)
	case r.Kind == Bulk:
		return attribute + Quote(r.Text)
	case r.Kind == Verbatim || !isPlainLine(r.Text) || strings.ContainsAny(r.Text, ` "[]`):
		return sign + Quote(r.Text)
	}
	return sign + r.Text
}

func showElements(elems []Reply) string {
	shown := make([]string, len(elems))
	for i, elem := range elems {
		shown[i] = showValue(elem)
	}
	return "[" + strings.Join(shown, " ") + "]"
}

// isPlainLine reports whether text can end a line without quotes: it is printable ASCII, and an editor that trims
// lines would not change it.
func isPlainLine(text string) bool {
	unprintable := func(c rune) bool { return c < ' ' || c > '~' }
	if strings.ContainsFunc(text, unprintable) {
		return false
	}
	return !strings.HasPrefix(text, `"`) && !strings.HasSuffix(text, " ")
}

// ShowArgs formats a command so that [SplitArgs] reads it back. It quotes only the arguments that need it.
func ShowArgs(args []string) string {
	shown := make([]string, len(args))
	for i, arg := range args {
		shown[i] = arg
		if arg == "" || !isPlainLine(arg) || strings.ContainsAny(arg, ` "'`) {
			shown[i] = Quote(arg)
		}
	}
	return strings.Join(shown, " ")
}
