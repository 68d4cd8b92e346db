package scripttest

import (
	"errors"
	"fmt"
	"strings"

	"sigrun/internal/testkit"
)

const (
	// wildcard is the kind of a recorded value that matches everything.
	wildcard = '?'

	scalarSigns    = "+-:,#(!=?"
	aggregateSigns = "*%~>"

	// lineWidth is where a long reply continues on the next line.
	lineWidth = 120
)

// parseReply reverses [testkit.Show].
func parseReply(line string) (testkit.Reply, error) {
	isSimple := strings.IndexAny(line, "+-!") == 0
	if isSimple && !strings.HasPrefix(line[1:], `"`) {
		return testkit.Reply{Kind: line[0], Text: line[1:]}, nil
	}

	reply, rest, err := cutValue(line)
	if err == nil && rest != "" {
		err = fmt.Errorf("text after the reply: %.40q", rest)
	}
	return reply, err
}

// cutValue parses the value at the start of s, and returns the text after it.
func cutValue(s string) (value testkit.Reply, rest string, err error) {
	if s == "" {
		return value, "", errors.New("the reply ends too early")
	}
	sign, rest := s[0], s[1:]
	value.Kind = sign

	switch {
	case sign == '"':
		value.Kind = testkit.Bulk
		value.Text, rest, err = testkit.CutQuoted(s)
	case strings.ContainsRune("$*_", rune(sign)) && strings.HasPrefix(rest, "nil"):
		value.Nil = true
		rest = strings.TrimPrefix(rest, "nil")
	case strings.ContainsRune(aggregateSigns, rune(sign)):
		value.Elems, rest, err = cutElements(rest)
	case sign == testkit.Attribute:
		return cutAttributed(rest)
	case !strings.ContainsRune(scalarSigns, rune(sign)):
		err = fmt.Errorf("not a reply: %.40q", s)
	case strings.HasPrefix(rest, `"`):
		value.Text, rest, err = testkit.CutQuoted(rest)
	default:
		end := strings.IndexAny(rest+" ", " ]")
		value.Text, rest = rest[:end], rest[end:]
	}
	return value, rest, err
}

func cutAttributed(s string) (value testkit.Reply, rest string, err error) {
	attrs, rest, err := cutElements(s)
	if err != nil {
		return value, "", err
	}
	value, rest, err = cutValue(rest)
	value.Attrs = attrs
	return value, rest, err
}

// cutElements parses "[a b …]".
func cutElements(s string) (elems []testkit.Reply, rest string, err error) {
	rest, found := strings.CutPrefix(s, "[")
	if !found {
		return nil, "", fmt.Errorf("want [ at %.40q", s)
	}
	for !strings.HasPrefix(rest, "]") {
		var elem testkit.Reply
		elem, rest, err = cutValue(rest)
		if err != nil {
			return nil, "", err
		}
		elems = append(elems, elem)
		rest = strings.TrimLeft(rest, " ")
	}
	return elems, rest[1:], nil
}

// wrap returns the lines for a reply. It breaks a long aggregate between its values.
func wrap(prefix string, o Outcome) []string {
	text := o.replyLine()
	if !o.Reply.IsAggregate() {
		return []string{prefix + text}
	}

	words := splitOutsideQuotes(text)
	lines := []string{prefix + words[0]}
	for _, word := range words[1:] {
		last := &lines[len(lines)-1]
		if len(*last)+len(word) < lineWidth {
			*last += " " + word
		} else {
			lines = append(lines, "  "+word)
		}
	}
	return lines
}

// unwrap joins a line with its continuations.
func unwrap(lines []string) string {
	trimmed := make([]string, len(lines))
	for i, line := range lines {
		trimmed[i] = strings.TrimSpace(line)
	}
	return strings.Join(trimmed, " ")
}

func splitOutsideQuotes(text string) []string {
	var words []string
	start, quoted := 0, false
	for i := 0; i < len(text); i++ {
		switch {
		case text[i] == '\\' && quoted:
			i++
		case text[i] == '"':
			quoted = !quoted
		case text[i] == ' ' && !quoted:
			words = append(words, text[start:i])
			start = i + 1
		}
	}
	return append(words, text[start:])
}
