package command

import (
	"slices"
	"strconv"
	"strings"
)

// A row describes its arguments in Spec.Syntax, in the notation of manuals:
//
//	KEYWORD         that word; anything with an upper-case letter is one
//	name            a string
//	name:int        an integer; the other types are double, pattern and time (a Unix time)
//	name:key        a key of the row's first KeySpec; name:key2 and name:key3 belong to the next two
//	(a b)           a block
//	(a | b c)       one of several choices
//	[a b], [a | b]  the same, but optional
//	a ...           a, once or more
//
// COMMAND DOCS needs a name for each block and each choice. By default that is made from its first two parts, such as
// "nx-xx". It also knows two ways to describe a keyword with a value: "[MAX count]" is a block of two arguments, but
// the keyword can also be the token of a single one.
//
//	name:(a | b)    a group with a name of its own
//	name:'WORD'     a keyword with a name of its own, as in equal:'='
//	KEYWORD=a       a, with the keyword as its token; a is a name, with or without a type or a group
//
// For example: "key:key [condition:(NX | XX)] [FORMAT=format:(STRING | JSON)] [path ...]".
//
// A note in braces tells COMMAND DOCS more about the argument before it, as in "[GET {since 6.2.0}]". See syntaxNotes.

// bracketSpacer adds a space on the inside of each bracket, so that strings.Fields can tokenize a syntax string.
var bracketSpacer = strings.NewReplacer("[", "[ ", "]", " ]", "(", "( ", ")", " )", "{", "{ ", "}", " }")

// syntaxTypes maps the type suffixes of the notation, such as int in "count:int", to argument types.
var syntaxTypes = map[string]Arg{
	"":        {Type: ArgString},
	"int":     {Type: ArgInteger},
	"double":  {Type: ArgDouble},
	"key":     {Type: ArgKey, KeySpec: 1},
	"key2":    {Type: ArgKey, KeySpec: 2},
	"key3":    {Type: ArgKey, KeySpec: 3},
	"pattern": {Type: ArgPattern},
	"time":    {Type: ArgUnixTime},
}

// syntaxNotes maps the first word of a note, such as {since 6.2.0}, to a function that applies the rest to an argument.
var syntaxNotes = map[string]func(a *Arg, text string){
	"since":        func(a *Arg, version string) { a.Since = version },
	"deprecated":   func(a *Arg, version string) { a.Deprecated = version },
	"summary":      func(a *Arg, sentence string) { a.Summary = sentence },
	"shown":        func(a *Arg, text string) { a.Display = text }, // replaces the name in a synopsis
	"repeat-token": func(a *Arg, _ string) { a.Flags |= MultipleToken },
	// This note links an argument that is not a key to a key spec, counted from 1.
	"keyspec": func(a *Arg, number string) { a.KeySpec, _ = strconv.Atoi(number) },
}

// Arguments returns the arguments of s, which the caller must not change. It parses s.Syntax on each call, because
// keeping the result for all commands would take half a megabyte. That is fine at startup, in COMMAND DOCS and in the
// CLI, but too slow for the request path.
func (s *Spec) Arguments() []Arg {
	if s.Reported != nil {
		return s.Reported
	}
	return parseSyntax(s.Syntax)
}

// parseSyntax returns the arguments that syntax describes.
func parseSyntax(syntax string) []Arg {
	p := syntaxParser{words: strings.Fields(bracketSpacer.Replace(syntax))}
	args, _ := p.sequence()
	return args
}

// minWords returns the minimum number of words in the argument a. For a choice it counts only the first alternative, so
// a Spec must list the shortest one first, or set Arity.
func minWords(a Arg) int {
	if a.Flags&Optional != 0 {
		return 0
	}

	n := 0
	if a.Token != "" {
		n++
	}
	switch a.Type {
	case ArgPureToken:
	case ArgOneOf:
		n += minWords(a.Sub[0])
	case ArgBlock:
		for _, sub := range a.Sub {
			n += minWords(sub)
		}
	default:
		n++
	}
	return n
}

// syntaxParser parses the notation by recursive descent. Its input is a part of the program, so it checks very little.
type syntaxParser struct {
	words []string // the remaining tokens
}

// sequence reads arguments up to a "|" or a closing bracket, and returns that token as end. At the end of the input,
// end is "".
func (p *syntaxParser) sequence() (args []Arg, end string) {
	for len(p.words) > 0 {
		word := p.words[0]
		p.words = p.words[1:]

		switch word {
		case "|", ")", "]":
			return args, word
		case "...":
			args[len(args)-1].Flags |= Multiple
		case "{":
			p.note(&args[len(args)-1])
		case "(":
			args = append(args, p.group())
		case "[":
			optional := p.group()
			optional.Flags |= Optional
			args = append(args, optional)
		default:
			args = append(args, p.argument(word))
		}
	}
	return args, ""
}

// note reads what follows an opening brace, up to and including the closing one, and applies it to a.
func (p *syntaxParser) note(a *Arg) {
	end := slices.Index(p.words, "}")
	apply := syntaxNotes[p.words[0]]
	if apply == nil {
		panic("BUG: unknown note " + p.words[0] + " on the argument " + a.Name)
	}
	apply(a, strings.Join(p.words[1:end], " "))
	p.words = p.words[end+1:]
}

// group reads what follows an opening bracket, up to and including the closing one.
func (p *syntaxParser) group() Arg {
	var choices []Arg
	for {
		args, end := p.sequence()
		choices = append(choices, combine(ArgBlock, args))
		if end != "|" {
			return combine(ArgOneOf, choices)
		}
	}
}

// combine wraps args in a block or a choice. A single argument is returned unwrapped.
func combine(t ArgType, args []Arg) Arg {
	if len(args) == 1 {
		return args[0]
	}
	return Arg{Name: args[0].Name + "-" + args[1].Name, Type: t, Sub: args}
}

// argument reads the argument that starts with word.
func (p *syntaxParser) argument(word string) Arg {
	if name, quoted, found := strings.Cut(word, ":'"); found {
		return Arg{Name: name, Type: ArgPureToken, Token: strings.TrimSuffix(quoted, "'")}
	}
	if token, rest, found := strings.Cut(word, "="); found {
		a := p.argument(rest)
		a.Token = token
		return a
	}

	name, typ, _ := strings.Cut(word, ":")
	if lower := strings.ToLower(name); lower != name {
		return Arg{Name: lower, Type: ArgPureToken, Token: name}
	}

	a, known := syntaxTypes[typ]
	if typ == "(" {
		a = p.group()
	} else if !known {
		panic("BUG: unknown type of the argument " + word)
	}
	a.Name = name
	return a
}
