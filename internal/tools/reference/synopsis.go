package reference

import (
	"cmp"
	"slices"
	"strings"

	"sigrun/internal/command"
)

// synopsis returns a command's syntax. Unlike the cli's hints, which are those of valkey-cli, it shows where a required
// choice begins and ends.
func synopsis(name string, args []command.Arg) string { return spaced(name, joinArgs(args, " ")) }

func spaced(a, b string) string { return strings.TrimSpace(a + " " + b) }

func joinArgs(args []command.Arg, separator string) string {
	var parts []string
	for _, a := range args {
		parts = append(parts, showArg(a))
	}
	return strings.Join(parts, separator)
}

func showArg(a command.Arg) string {
	value := cmp.Or(a.Display, a.Name)
	switch {
	case a.Type == command.ArgPureToken && a.Token != "":
		value = ""
	case a.Type == command.ArgBlock:
		value = joinArgs(a.Sub, " ")
	case a.Type == command.ArgOneOf && a.Token == "" && a.Flags&command.Optional != 0:
		value = joinArgs(a.Sub, " | ") // no parentheses: the square brackets suffice
	case a.Type == command.ArgOneOf:
		value = "(" + joinArgs(a.Sub, " | ") + ")"
	}

	repeats := a.Flags&command.Multiple != 0
	onlyValueRepeats := repeats && a.Token != "" && a.Flags&command.MultipleToken == 0
	if onlyValueRepeats {
		value = grouped(value, a.Type == command.ArgBlock) + " ..."
		repeats = false
	}
	text := spaced(a.Token, value)
	if a.Flags&command.Optional != 0 {
		text = "[" + text + "]"
	} else if repeats {
		text = grouped(text, a.Token != "" || a.Type == command.ArgBlock)
	}
	if repeats {
		text += " ..."
	}
	return text
}

func grouped(text string, hasParts bool) string {
	if hasParts {
		return "(" + text + ")"
	}
	return text
}

// appendWords appends the keywords in args, and the names of the arguments without one. It repeats no word.
func appendWords(words []string, args []command.Arg) []string {
	for _, a := range args {
		word := a.Token
		if word == "" && len(a.Sub) == 0 {
			word = cmp.Or(a.Display, a.Name)
		}
		if word != "" && !slices.Contains(words, word) {
			words = append(words, word)
		}
		words = appendWords(words, a.Sub)
	}
	return words
}
