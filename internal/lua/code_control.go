package lua

// block is a sequence of statements.
type block []exec

func (b block) run(f *frame) signal {
	for _, s := range b {
		if sig := s.run(f); sig != next {
			return sig
		}
	}
	return next
}

// run lets Go inline block.run; see operand.read.
func (s exec) run(f *frame) signal { return s(f) }

// branch is the "if" or an "elseif" of a statement.
type branch struct {
	cond test
	body block
}

func genIf(branches []branch, orElse block) exec {
	return func(f *frame) signal {
		for i := range branches {
			if b := &branches[i]; b.cond(f) {
				return b.body.run(f)
			}
		}
		return orElse.run(f)
	}
}

// loop is what all kinds of loops have.
type loop struct {
	body block
	at   *site
}

// tick counts a turn. An error that interrupts the loop names its line.
func (l *loop) tick(st *State) {
	if st.budget--; st.budget < 0 {
		st.checkAt(l.at)
	}
}

// afterLoop is how a loop ends whose body has ended with sig.
func afterLoop(sig signal) signal {
	if sig == broke {
		return next
	}
	return sig
}

func genWhile(l *loop, cond test) exec {
	return func(f *frame) signal {
		for st := f.t.State; cond(f); {
			l.tick(st)
			if sig := l.body.run(f); sig != next {
				return afterLoop(sig)
			}
		}
		return next
	}
}

func genRepeat(l *loop, cond test) exec {
	return func(f *frame) signal {
		for st := f.t.State; ; {
			l.tick(st)
			if sig := l.body.run(f); sig != next || cond(f) {
				return afterLoop(sig)
			}
		}
	}
}

// numericFor is "for v = from, limit, step".
type numericFor struct {
	loop
	from, limit, step operand
	declare           setter
	slot              int   // the register of v, or -1 if it is captured
	atStart           *site // where a bad bound is reported
}

// maxCount keeps the sums of a loop that counts in integers exact as float64 too.
const maxCount = 1 << 52

func (l *numericFor) run(f *frame) signal {
	a, b, c := l.from.get(f), l.limit.get(f), l.step.get(f)
	from, limit, step := l.number(f, a, "initial value"), l.number(f, b, "limit"), l.number(f, c, "step")
	if l.slot >= 0 && step != 0 && countable(from) && countable(limit) && countable(step) {
		return l.count(f, int64(from), int64(limit), int64(step))
	}
	// C Lua takes a step back before it starts, which may round.
	for i := from - step + step; step > 0 && i <= limit || step <= 0 && i >= limit; i += step {
		l.tick(f.t.State)
		l.declare(f, Number(i))
		if sig := l.body.run(f); sig != next {
			return afterLoop(sig)
		}
	}
	return next
}

func countable(n float64) bool { return n > -maxCount && n < maxCount && float64(int64(n)) == n }

// count runs the loop on an integer. Go saves the counter to memory around each call, and
// an integer comes back from there several times sooner than a float.
func (l *numericFor) count(f *frame, i, limit, step int64) signal {
	st := f.t.State
	for turns := (limit - i + step) / step; turns > 0; turns, i = turns-1, i+step {
		l.tick(st)
		f.regs[l.slot] = Number(float64(i))
		if sig := l.body.run(f); sig != next {
			return afterLoop(sig)
		}
	}
	return next
}

func (l *numericFor) number(f *frame, v Value, what string) float64 {
	n, ok := v.ToNumber()
	if !ok {
		f.fail(l.atStart, "'for' %s must be a number", what)
	}
	return n
}

// genericFor is "for vars in values".
type genericFor struct {
	loop
	values list
	vars   []setter
	base   int // of three hidden registers: iterator, state and control
}

func (l *genericFor) run(f *frame) signal {
	t := f.t
	from, n := l.values.push(f)
	for i := range 3 {
		f.regs[l.base+i] = nth(t.stack[from:from+n], i)
	}
	t.top = from
	iterator, state, control := f.regs[l.base], f.regs[l.base+1], f.regs[l.base+2]
	tb := state.Table()
	pairs := tb != nil && iterator.IsFunction() && iterator == t.Pairs
	ipairs := tb != nil && iterator.IsFunction() && iterator == t.Ipairs && control == Number(0)
	var pair [2]Value
	for at := 0; ; {
		l.tick(t.State)
		f.site = l.at
		got := pair[:]
		switch {
		case ipairs:
			at++
			if pair[0], pair[1] = Number(float64(at)), tb.GetInt(at); pair[1].IsNil() {
				return next
			}
		case pairs:
			if pair[0], pair[1], at = tb.after(control, at); at < 0 {
				t.Raise(String("invalid key to 'next'"))
			}
		default:
			args := t.push(2)
			t.stack[args], t.stack[args+1] = state, control
			got = t.invoke(iterator, args, 2)
		}
		if control = first(got); control.IsNil() {
			return next
		}
		f.regs[l.base+2] = control
		for i, declare := range l.vars {
			declare(f, nth(got, i))
		}
		if sig := l.body.run(f); sig != next {
			return afterLoop(sig)
		}
	}
}
