package badinput

import (
	"slices"
	"strconv"
	"strings"

	"sigrun/internal/base/rng"
	"sigrun/internal/command"
)

// word is one word of a call.
type word struct {
	text  string
	arg   *command.Arg // nil in the command's name
	token bool         // the name of an option rather than a value
}

func (w word) isKey() bool   { return w.arg != nil && !w.token && w.arg.Type == command.ArgKey }
func (w word) isValue() bool { return w.arg != nil && !w.token && !w.isKey() }

func isNumber(a *command.Arg) bool {
	return a.Type == command.ArgInteger || a.Type == command.ArgDouble || a.Type == command.ArgUnixTime
}

// call is a command line that knows what each word stands for.
type call []word

func (c call) line() []string {
	line := make([]string, len(c))
	for i, w := range c {
		line[i] = w.text
	}
	return line
}

// with returns a copy of c with text as its word i.
func (c call) with(i int, text string) call {
	c = slices.Clone(c)
	c[i].text = text
	return c
}

// parsedArguments has the results of argumentsOf. No test of this package is parallel.
var parsedArguments = map[*command.Spec][]command.Arg{}

// argumentsOf returns the same slice each time, so that an argument can be known by its address.
func argumentsOf(spec *command.Spec) []command.Arg {
	if parsedArguments[spec] == nil {
		parsedArguments[spec] = spec.Arguments()
	}
	return parsedArguments[spec]
}

// leaves returns the arguments of a command that are not made of other arguments.
func leaves(args []command.Arg) (all []*command.Arg) {
	for i := range args {
		if len(args[i].Sub) == 0 {
			all = append(all, &args[i])
		}
		all = append(all, leaves(args[i].Sub)...)
	}
	return all
}

// generator makes random calls that follow the syntax in the command table.
type generator struct {
	chance  *rng.Source
	texts   []string // for the arguments that are neither keys nor numbers
	repeats int      // how often an argument stands that may be repeated
}

func (g *generator) below(n int) int { return int(g.chance.Uint64n(uint64(n))) }

func (g *generator) pick(texts ...string) string { return texts[g.below(len(texts))] }

func (g *generator) call(spec *command.Spec) (c call) {
	for name := range strings.SplitSeq(spec.Name, "|") {
		c = append(c, word{text: name})
	}
	return g.appendArgs(c, argumentsOf(spec))
}

func (g *generator) appendArgs(c call, args []command.Arg) call {
	for i := range args {
		a, times := &args[i], 1
		if a.Flags&command.Optional != 0 && g.below(5) >= 2 {
			continue
		}
		if a.Flags&command.Multiple != 0 {
			times = g.repeats
		}
		for n := range times {
			if a.Token != "" && (n == 0 || a.Flags&command.MultipleToken != 0) {
				c = append(c, word{a.Token, a, true})
			}
			c = g.appendValue(c, a)
		}
	}
	return c
}

// fractions are the arguments that lie between 0 and 1.
var fractions = []string{"error", "error_rate", "probability", "rate", "ratio"}

func (g *generator) appendValue(c call, a *command.Arg) call {
	text := "1" // the samples use this name for a field, a member, an entry, a group and a function
	switch {
	case a.Type == command.ArgPureToken:
		return c
	case a.Type == command.ArgOneOf:
		return g.appendArgs(c, a.Sub[g.below(len(a.Sub)):][:1])
	case a.Type == command.ArgBlock:
		return g.appendArgs(c, a.Sub)
	case a.Type == command.ArgKey:
		text = sampleKey
	case a.Type == command.ArgPattern:
		text = g.pick("*", "1", "#", "*->1", "[0-9]?")
	case a.Name == "links":
		text = "4"
	case a.Type == command.ArgDouble && slices.Contains(fractions, a.Name):
		text = "0.5"
	case a.Name == "chunk-bytes":
		text = "48"
	case a.Name == "matcher":
		text = "1=1"
	case a.Name == "capacity":
		text = "8"
	case a.Name == "path":
		text = g.pick("1", "$", "$.*")
	case strings.HasPrefix(a.Name, "num"):
		text = strconv.Itoa(g.repeats)
	case isNumber(a):
		text = g.pick("1", "1", "0", "3")
	case len(g.texts) > 0 && g.below(2) == 0:
		text = g.pick(g.texts...)
	}
	return append(c, word{text: text, arg: a})
}
