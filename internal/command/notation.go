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

// bracketSpacer makes each bracket end a word, or be one.
var bracketSpacer = strings.NewReplacer("[", "[ ", "]", " ]", "(", "( ", ")", " )", "{", "{ ", "}", " }")

// syntaxTypes has what may follow the colon after a name.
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

// syntaxNotes has the words that may begin a note. The function gets the rest of the note.
var syntaxNotes = map[string]func(a *Arg, text string){
	"since":        func(a *Arg, version string) { a.Since = version },
	"deprecated":   func(a *Arg, version string) { a.Deprecated = version },
	"summary":      func(a *Arg, sentence string) { a.Summary = sentence },
	"shown":        func(a *Arg, text string) { a.Display = text }, // in a synopsis, instead of its name
	"repeat-token": func(a *Arg, _ string) { a.Flags |= MultipleToken },
	"keyspec":      func(a *Arg, number string) { a.KeySpec, _ = strconv.Atoi(number) }, // from 1, for what is no key
}

// Arguments returns the arguments of s, which the caller must not change. It parses s.Syntax at each call, because
// keeping the arguments of all commands would take half a megabyte. That suits the start, COMMAND DOCS and the cli,
// but not the path of a command.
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

// minWords is the least number of words that a takes. Of several choices it measures the first, so a row has to list
// the shortest one first, or give its arity.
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
	words []string // that are not read yet
}

// sequence reads arguments up to a bar or a closing bracket, and returns that too. At the end of the input, end is "".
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

// combine makes a block or a choice of args. A single argument stands for itself.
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
