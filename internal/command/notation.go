package command

import "strings"

// A row may give its arguments as Spec.Syntax, in the notation of manuals:
//
//	KEYWORD  name  name:int  name:double  name:key  [optional]  (one | another)  repeated ...
//
// name:key2 is a key of the row's second KeySpec.

var spacer = strings.NewReplacer("[", "[ ", "]", " ]", "(", "( ", ")", " )")

// parseSyntax returns the arguments that syntax describes, and the arity that follows from them.
func parseSyntax(syntax string) (args []Arg, arity int) {
	words := notation(strings.Fields(spacer.Replace(syntax)))
	args, _ = words.sequence()
	arity = 1 + fewest(Arg{Type: ArgBlock, Sub: args})
	if strings.Contains(syntax, "[") || strings.Contains(syntax, "...") {
		arity = -arity
	}
	return args, arity
}

// fewest is the number of words that a needs. The choices of an argument are equally long.
func fewest(a Arg) (n int) {
	switch {
	case a.Flags&Optional != 0:
		return 0
	case a.Type == ArgOneOf:
		return fewest(a.Sub[0])
	case a.Type != ArgBlock:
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
func (n *notation) sequence() (args []Arg, end string) {
	for len(*n) > 0 {
		word := (*n)[0]
		*n = (*n)[1:]
		switch word {
		case "|", ")", "]":
			return args, word
		case "...":
			args[len(args)-1].Flags |= Multiple
		case "(":
			args = append(args, n.choices())
		case "[":
			args = append(args, n.choices())
			args[len(args)-1].Flags |= Optional
		default:
			args = append(args, singleArg(word))
		}
	}
	return args, ""
}

func (n *notation) choices() Arg {
	var all, args []Arg
	for end := "|"; end == "|"; all = append(all, groupArgs(ArgBlock, args)) {
		args, end = n.sequence()
	}
	return groupArgs(ArgOneOf, all)
}

func groupArgs(t ArgType, args []Arg) Arg {
	if len(args) == 1 {
		return args[0]
	}
	return Arg{Name: args[0].Name + "-" + args[1].Name, Type: t, Sub: args}
}

func singleArg(word string) Arg {
	name, kind, _ := strings.Cut(word, ":")
	a := Arg{Name: strings.ToLower(name)}
	switch {
	case a.Name != name:
		a.Type, a.Token = ArgPureToken, name
	case kind == "int":
		a.Type = ArgInteger
	case kind == "double":
		a.Type = ArgDouble
	case kind == "key":
		a.Type, a.KeySpec = ArgKey, 1
	case kind == "key2":
		a.Type, a.KeySpec = ArgKey, 2
	}
	return a
}
