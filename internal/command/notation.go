// Package modulerows has the catalog's rows for commands with long lists of options. A row gives
// its arguments in the notation of manuals:
//
//	KEYWORD  name  name:int  name:double  name:key  [optional]  (one | another)  repeated ...
package modulerows

import (
	"strings"

	"sigrun/internal/command"
)

var spacer = strings.NewReplacer("[", "[ ", "]", " ]", "(", "( ", ")", " )")

// row describes a command. The arity follows from the syntax.
func row(name, since string, flags command.Flag, categories command.Category, complexity, summary, syntax string) *command.Spec {
	words := notation(strings.Fields(spacer.Replace(syntax)))
	s := &command.Spec{Name: name, Since: since, Flags: flags, Categories: categories, Complexity: complexity, Summary: summary}
	s.Args, _ = words.sequence()
	s.Arity = 1 + fewest(command.Arg{Type: command.ArgBlock, Sub: s.Args})
	if strings.Contains(syntax, "[") || strings.Contains(syntax, "...") {
		s.Arity = -s.Arity
	}
	return s
}

// fewest is the number of words that a needs. The choices of an argument are equally long.
func fewest(a command.Arg) (n int) {
	switch {
	case a.Flags&command.Optional != 0:
		return 0
	case a.Type == command.ArgOneOf:
		return fewest(a.Sub[0])
	case a.Type != command.ArgBlock:
		return 1
	}
	for _, sub := range a.Sub {
		n += fewest(sub)
	}
	return n
}

// notation is the words of a syntax that are not read yet.
type notation []string

// sequence reads arguments up to a bar or a closing bracket, which it returns too.
func (n *notation) sequence() (args []command.Arg, end string) {
	for len(*n) > 0 {
		word := (*n)[0]
		*n = (*n)[1:]
		switch word {
		case "|", ")", "]":
			return args, word
		case "...":
			args[len(args)-1].Flags |= command.Multiple
		case "(":
			args = append(args, n.choices())
		case "[":
			args = append(args, n.choices())
			args[len(args)-1].Flags |= command.Optional
		default:
			args = append(args, single(word))
		}
	}
	return args, ""
}

func (n *notation) choices() command.Arg {
	var all, args []command.Arg
	for end := "|"; end == "|"; all = append(all, group(command.ArgBlock, args)) {
		args, end = n.sequence()
	}
	return group(command.ArgOneOf, all)
}

func group(t command.ArgType, args []command.Arg) command.Arg {
	if len(args) == 1 {
		return args[0]
	}
	return command.Arg{Name: args[0].Name + "-" + args[1].Name, Type: t, Sub: args}
}

func single(word string) command.Arg {
	name, kind, _ := strings.Cut(word, ":")
	a := command.Arg{Name: strings.ToLower(name)}
	switch {
	case a.Name != name:
		a.Type, a.Token = command.ArgPureToken, name
	case kind == "int":
		a.Type = command.ArgInteger
	case kind == "double":
		a.Type = command.ArgDouble
	case kind == "key":
		a.Type, a.KeySpec = command.ArgKey, 1
	}
	return a
}
