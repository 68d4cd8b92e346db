package syntax

import (
	"strings"

	"sigrun/internal/net/resp"
)

// Split returns the words of a line. ok is false if a quote is not closed.
func Split(line string) (words []string, ok bool) {
	parts, ok := resp.AppendWords(nil, []byte(line))
	for _, part := range parts {
		words = append(words, string(part))
	}
	return words, ok
}

// Quote returns text as one word that Split reads back, in quotes only if it needs them.
func Quote(text string) string {
	quoted := string(resp.AppendQuoted(nil, []byte(text)))
	hasEscapes := len(quoted) > len(text)+len(`""`)
	if !hasEscapes && text != "" && !strings.ContainsAny(text, " '|") {
		return text
	}
	return quoted
}

// Span is where a word stands in a line, in bytes, with its quotes.
type Span struct{ Start, End int }

// Line is a line that someone may still be typing.
type Line struct {
	Words  []string
	Spans  []Span // one for each word
	Typing bool   // the last word reaches the end of the line
	Open   bool   // the last word has an unclosed quote
	Pipe   int    // the offset of a lone "|", at which the words end; 0 for none
}

// Parse splits a line at the same places as Split.
func Parse(text string) (l Line) {
	for start := 0; start < len(text); {
		size, quote := wordSize(text[start:])
		raw := text[start : start+size]
		if raw == "|" && len(l.Words) > 0 {
			l.Pipe = start
			break
		}
		if size > 0 {
			word, _ := Split(raw + quote)
			l.Words = append(l.Words, strings.Join(word, ""))
			l.Spans = append(l.Spans, Span{start, start + size})
			l.Typing = start+size == len(text)
			l.Open = quote != ""
		}
		start += size + 1
	}
	return l
}

// wordSize measures the word at the start of text, and returns the quote that it leaves open.
func wordSize(text string) (size int, quote string) {
	for ; size < len(text); size++ {
		c := text[size : size+1]
		switch {
		case quote == "" && strings.Contains(" \t\r\n", c):
			return size, ""
		case quote == "" && (c == `"` || c == "'"):
			quote = c
		case c == quote:
			quote = ""
		case c == `\` && size+2 < len(text):
			// In double quotes a backslash escapes any byte, and in single quotes only the quote.
			if next := text[size+1 : size+2]; quote == `"` || quote == next {
				size++
			}
		}
	}
	return size, quote
}

// Finished returns the words that are complete, and the start of the next.
func (l Line) Finished() (words []string, partial string) {
	if !l.Typing {
		return l.Words, ""
	}
	last := len(l.Words) - 1
	return l.Words[:last], l.Words[last]
}

// Is reports whether command starts with the words of one of the names, such as "get" or "config get", in any case.
func Is(command []string, names ...string) bool {
	if len(command) == 0 {
		return false
	}
	for _, name := range names {
		first, rest, hasMore := strings.Cut(name, " ")
		if strings.EqualFold(command[0], first) && (!hasMore || Is(command[1:], rest)) {
			return true
		}
	}
	return false
}

// IsReport reports whether a command returns text for people, which is printed as it is.
func IsReport(command []string) bool {
	switch {
	case Is(command, "cluster nodes", "cluster info", "latency doctor"):
		return len(command) == 2
	case Is(command, "latency graph"):
		return len(command) == 3
	}
	return Is(command, "info", "lolwut", "client list", "client info", "memory doctor", "memory malloc-stats",
		"debug htstats", "debug htstats-key", "debug client-eviction", "proxy info")
}
