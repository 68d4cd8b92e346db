package budget

import "regexp/syntax"

// Instructions estimates the size of the program that a parsed regular expression compiles to, so that a command can
// pay before it compiles. The compiler writes counted repetitions out, so nested counts multiply. Package syntax
// refuses a product above 1000.
func Instructions(re *syntax.Regexp) int {
	n := 1
	if re.Op == syntax.OpLiteral {
		n = len(re.Rune)
	}
	for _, sub := range re.Sub {
		n += Instructions(sub)
	}
	if re.Op == syntax.OpRepeat {
		n *= max(re.Min, re.Max, 1)
	}
	return n
}
