package automaton

import (
	"encoding/binary"
	"regexp/syntax"
	"slices"

	"sigrun/internal/memory/budget"
)

const (
	lookUpsPerStep = 4
	// learnSteps is the budget cost of computing a transition that is not in the table. The NFA instructions that this
	// runs are charged on top.
	learnSteps    = 2
	newStateSteps = 64 // budget cost of adding a state to the table

	stateBytes          = 640 // size of a state, not counting its instructions
	bytesPerInstruction = 2 << 10
	maxTableBytes       = 4 << 20
)

// DFA matches byte strings, and is quicker than an NFA if it gets many of them. It runs an NFA, and remembers in a
// table where each byte has led from each set of instructions (the subset construction, done lazily). Most bytes then
// cost one look-up, however many alternatives the expression has.
//
// An expression can have exponentially many such sets. So the table has a limit in proportion to the program. A text
// that leads beyond it goes on at the speed of the NFA.
type DFA struct {
	nfa    *NFA
	runeOf func(byte) rune
	states []*state
	ids    map[string]stateID // a state's encoded previous and todo → its ID
	key    []byte             // reusable buffer for building a key of ids
	room   int                // bytes by which the table may still grow
}

// state is what the automaton knows between two bytes.
type state struct {
	todo     []uint32 // the instructions that the text so far has reached
	previous rune     // class of the last byte, for ^ and \b; see contextOf
	next     [endOfText + 1]stateID
}

// endOfText is the input that follows the last byte.
const endOfText = 256

// stateID is an index in DFA.states.
type stateID uint16

// The IDs that every table has. Those below overflow have no state.
const (
	unknown stateID = iota // the transition has not been computed yet
	matched
	failed
	overflow // temporary slot for a state that does not fit in the table
	start
)

// NewDFA returns the automaton of a program, for which each byte of a text is the character that runeOf gives.
// It is not safe for concurrent use.
func NewDFA(program *syntax.Prog, runeOf func(byte) rune) *DFA {
	return &DFA{
		nfa:    NewNFA(program),
		runeOf: runeOf,
		states: []*state{overflow: {}, start: {previous: noRune}},
		ids:    map[string]stateID{},
		room:   min(len(program.Inst)*bytesPerInstruction, maxTableBytes),
	}
}

// Match reports whether text contains a match. It charges b for its work and for the growth of the table. The result
// means nothing once b is spent.
func (d *DFA) Match(text []byte, b *budget.Budget) bool {
	at, read := start, 0
	for ; at >= overflow; read++ {
		input := endOfText
		if read < len(text) {
			input = int(text[read])
		}
		next := d.states[at].next[input]
		if next == unknown {
			next = d.learn(at, input, b)
		}
		at = next
	}
	b.Work(1 + read/lookUpsPerStep)
	return at == matched
}

// learn runs the NFA for one input and returns the resulting state. It caches the transition if both states are in the
// table. It returns failed if b is spent.
func (d *DFA) learn(from stateID, input int, b *budget.Budget) (to stateID) {
	a, s := d.nfa, d.states[from]
	r := rune(noRune)
	if input != endOfText {
		r = d.runeOf(byte(input))
	}
	a.todo = append(a.todo[:0], s.todo...)
	a.todo = append(a.todo, uint32(a.program.Start)) // a match may begin at any position
	switch {
	case a.follow(s.previous, r):
		to = matched
	case input == endOfText:
		to = failed
	default:
		a.consume(r)
		to = d.enter(contextOf(r), from != overflow, b)
	}

	if !a.charge(b.Work) || !b.Work(learnSteps) {
		return failed
	}
	if from != overflow && to != overflow {
		s.next[input] = to
	}
	return to
}

// enter returns the DFA state for the NFA's current instructions. If inTable is false, it skips the table lookup and
// uses the overflow slot.
func (d *DFA) enter(previous rune, inTable bool, b *budget.Budget) stateID {
	a := d.nfa
	if a.anchored && len(a.todo) == 0 {
		return failed
	}
	if inTable {
		if id := d.findOrAdd(previous, b); id != unknown {
			return id
		}
	}
	s := d.states[overflow]
	s.todo, s.previous = append(s.todo[:0], a.todo...), previous
	return overflow
}

// findOrAdd returns the table's state for the instructions that the NFA has reached, or unknown if it has no room.
func (d *DFA) findOrAdd(previous rune, b *budget.Budget) stateID {
	slices.Sort(d.nfa.todo)
	todo := d.nfa.todo
	b.Work(len(todo))
	d.key = append(d.key[:0], byte(previous))
	for _, pc := range todo {
		d.key = binary.LittleEndian.AppendUint32(d.key, pc)
	}
	if id, ok := d.ids[string(d.key)]; ok {
		return id
	}

	size := stateBytes + 2*len(d.key)
	if size > d.room || !b.Work(newStateSteps) || !b.Take(size) {
		return unknown
	}
	d.room -= size
	id := stateID(len(d.states))
	d.states = append(d.states, &state{todo: slices.Clone(todo), previous: previous})
	d.ids[string(d.key)] = id
	return id
}

// contextOf maps r to a representative of its class: word character, newline or other. Empty-width assertions such as ^
// and \b depend only on the class.
func contextOf(r rune) rune {
	switch {
	case syntax.IsWordChar(r):
		return 'a'
	case r == '\n':
		return r
	}
	return ' '
}
