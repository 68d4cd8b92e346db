package filter

import "sigrun/internal/memory/budget"

// Sizes in bytes.
const (
	maxSource = 1 << 20 // the longest filter
	maxQuoted = 32      // how much of an overlong filter its error quotes

	bytesPerToken = 320 // the memory for a token in three lists and on the stack
	bytesPerItem  = 48  // the memory for an item of a list
)

// Compile parses a filter, which keeps views of src. b pays for the filter and for its matches, and may be nil.
//
// If the syntax is wrong or b is spent, f is nil. near is then the part of src that Redis shows in its error.
func Compile(src []byte, b *budget.Budget) (f *Filter, near []byte) {
	if len(src) > maxSource {
		excess := src[maxSource:]
		return nil, excess[:min(len(excess), maxQuoted)]
	}

	var tokens []token
	s := scanner{rest: src, budget: b}
	wantsOperand := true
	for s.peek() != 0 {
		t, ok := s.token(wantsOperand)
		if !ok && len(s.rest) > 0 {
			return nil, s.rest
		}
		if !ok || !b.Take(bytesPerToken) {
			return nil, src
		}
		tokens = append(tokens, t)
		wantsOperand = t.op != nil && t.op.symbol != ")"
	}

	program, ok := toPostfix(tokens)
	if !ok || !leavesOneValue(program) {
		return nil, src
	}
	return &Filter{program: program, budget: b}, nil
}

// toPostfix reorders tokens by Dijkstra's shunting yard algorithm. Operands go straight to the program. An operator
// waits on a stack until its right operand is complete. It fails if the parentheses do not match.
func toPostfix(tokens []token) (program []token, ok bool) {
	var waiting []token
	// flush moves the waiting operators that bind at least so tightly to the program. It stops at a parenthesis.
	flush := func(least precedence) {
		for top := len(waiting) - 1; top >= 0 && waiting[top].op.precedence >= least; top-- {
			program = append(program, waiting[top])
			waiting = waiting[:top]
		}
	}

	for _, t := range tokens {
		switch {
		case t.op == nil:
			program = append(program, t)
		case t.op.symbol == "(":
			waiting = append(waiting, t)
		case t.op.symbol == ")":
			flush(precOr)
			if len(waiting) == 0 {
				return nil, false
			}
			waiting = waiting[:len(waiting)-1]
		case t.op.precedence.groupsRight():
			flush(t.op.precedence + 1)
			waiting = append(waiting, t)
		default:
			flush(t.op.precedence)
			waiting = append(waiting, t)
		}
	}
	flush(precOr)
	return program, len(waiting) == 0
}

// leavesOneValue reports whether each operator of a program finds its operands, and one value is left in the end.
func leavesOneValue(program []token) bool {
	depth := 0
	for _, t := range program {
		if t.op != nil {
			if depth < t.op.operands {
				return false
			}
			depth -= t.op.operands
		}
		depth++
	}
	return depth == 1
}
