package lua

// sequence makes a block of statements; see exec.run.
//
//go:noinline
func sequence(list ...exec) exec {
	switch len(list) {
	case 0:
		return nil
	case 1:
		return list[0]
	case 2:
		a, b := list[0], list[1]
		return func(f *frame) signal {
			if sig := a(f); sig != next {
				return sig
			}
			return b(f)
		}
	}
	return func(f *frame) signal {
		for _, s := range list {
			if sig := s(f); sig != next {
				return sig
			}
		}
		return next
	}
}

// branch is the "if" or an "elseif" of a statement.
type branch struct {
	cond test
	body exec
}

//go:noinline
func genIf(branches []branch, orElse exec) exec {
	if len(branches) == 1 {
		b := &branches[0]
		return func(f *frame) signal {
			if b.cond(f) {
				return b.body.run(f)
			}
			return orElse.run(f)
		}
	}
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
	body exec
	at   *site
}

// tick charges one loop iteration. An error that interrupts the loop names its line.
func (l *loop) tick(st *State) {
	st.budget--
	if st.budget < 0 {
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

//go:noinline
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

//go:noinline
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
	slot              int   // the register of v, or -1 if the body does not use v
	captured          bool  // v is in a cell instead
	atStart           *site // where a bad bound is reported
}

// maxCount keeps the sums of a loop that counts in integers exact as float64 too.
const maxCount = 1 << 52

func (l *numericFor) run(f *frame) signal {
	a, b, c := l.from.get(f), l.limit.get(f), l.step.get(f)
	from, limit, step := l.number(f, a, "initial value"), l.number(f, b, "limit"), l.number(f, c, "step")
	if !l.captured && step != 0 && countable(from) && countable(limit) && countable(step) {
		return l.count(f, int64(from), int64(limit), int64(step))
	}
	// C Lua subtracts step once before the first iteration and adds it back, which may round.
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

// iterationsPerCharge is how many iterations of an integer loop are charged at once.
const iterationsPerCharge = 64

// count runs the loop with an integer counter, which takes one comparison per iteration in either direction. An
// iteration only reads the budget, to notice at once when the body has used it up.
func (l *numericFor) count(f *frame, i, limit, step int64) signal {
	st := f.t.State
	for turns := (limit - i + step) / step; turns > 0; turns -= iterationsPerCharge {
		n := min(turns, iterationsPerCharge)
		st.Charge(int(n))
		for end := i + n*step; i != end; i += step {
			if st.budget < 0 {
				st.checkAt(l.at)
			}
			if uint(l.slot) < uint(len(f.regs)) {
				f.regs[l.slot].setNumber(float64(i))
			}
			if sig := l.body.run(f); sig != next {
				return afterLoop(sig)
			}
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
	base   int // first of three hidden registers: iterator, state and control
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
	pairs := tb != nil && iterator.IsFunction() && iterator == t.State.Pairs
	ipairs := tb != nil && iterator.IsFunction() && iterator == t.State.Ipairs && control == Number(0)
	var pair [2]Value
	for at := 0; ; {
		l.tick(t.State)
		f.site = l.at
		got := pair[:]
		switch {
		case ipairs:
			at++
			pair[0], pair[1] = Number(float64(at)), tb.GetInt(at)
			if pair[1].IsNil() {
				return next
			}
		case pairs:
			pair[0], pair[1], at = tb.after(control, at)
			if at < 0 {
				t.Raise(String("invalid key to 'next'"))
			}
		default:
			args := t.push(2)
			t.stack[args], t.stack[args+1] = state, control
			got = t.invoke(iterator, args, 2)
		}
		control = first(got)
		if control.IsNil() {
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
