package lua

import "sigrun/internal/lua/syntax"

func genIf(s *syntax.IfStmt) exec {
	conds := make([]test, len(s.Conds))
	bodies := make([]exec, len(s.Bodies))
	for i := range s.Conds {
		conds[i] = genTest(s.Conds[i])
		bodies[i] = genBody(s.Bodies[i])
	}
	orElse := genBody(s.Else)
	if len(conds) == 1 {
		cond, body := conds[0], bodies[0]
		return func(f *frame) signal {
			if cond(f) {
				return body(f)
			}
			return orElse(f)
		}
	}
	return func(f *frame) signal {
		for i, c := range conds {
			if c(f) {
				return bodies[i](f)
			}
		}
		return orElse(f)
	}
}

// turn counts a turn of a loop, whose line errors name that interrupt it.
func (f *frame) turn(s *site) {
	t := f.t
	if t.budget--; t.budget < 0 {
		f.site = s
		t.check()
	}
}

func genWhile(s *syntax.WhileStmt) exec {
	cond, body, at := genTest(s.Cond), genBody(s.Body), &site{line: s.Line}
	return func(f *frame) signal {
		for cond(f) {
			f.turn(at)
			if sig := body(f); sig != next {
				if sig == broke {
					return next
				}
				return sig
			}
		}
		return next
	}
}

func genRepeat(s *syntax.RepeatStmt) exec {
	cond, body, at := genTest(s.Cond), genBody(s.Body), &site{line: s.Line}
	return func(f *frame) signal {
		for {
			f.turn(at)
			if sig := body(f); sig != next {
				if sig == broke {
					return next
				}
				return sig
			}
			if cond(f) {
				return next
			}
		}
	}
}

func genNumericFor(s *syntax.NumForStmt) exec {
	from, limit := genExpr(s.From), genExpr(s.Limit)
	step := eval(func(*frame) Value { return Number(1) })
	if s.Step != nil {
		step = genExpr(s.Step)
	}
	body, at := genBody(s.Body), &site{line: s.Line}
	set := genDeclare(s.Var)
	captured, slot := s.Var.Captured, s.Var.Slot
	return func(f *frame) signal {
		a := f.loopNumber(from(f), "initial", at)
		b := f.loopNumber(limit(f), "limit", at)
		c := f.loopNumber(step(f), "step", at)
		for i := a; c > 0 && i <= b || c <= 0 && i >= b; i += c {
			f.turn(at)
			if captured {
				set(f, Number(i))
			} else {
				f.regs[slot] = Number(i)
			}
			if sig := body(f); sig != next {
				if sig == broke {
					return next
				}
				return sig
			}
		}
		return next
	}
}

func (f *frame) loopNumber(v Value, what string, s *site) float64 {
	n, ok := v.ToNumber()
	if !ok {
		if what == "initial" {
			f.fail(s, "'for' initial value must be a number")
		}
		f.fail(s, "'for' %s must be a number", what)
	}
	return n
}

func genGenericFor(s *syntax.GenForStmt) exec {
	list := genPushed(s.Values)
	sets := make([]func(*frame, Value), len(s.Vars))
	for i, v := range s.Vars {
		sets[i] = genDeclare(v)
	}
	body, at, base := genBody(s.Body), &site{line: s.Line}, s.Base
	return func(f *frame) signal {
		t := f.t
		from, n := list(f)
		for i := range 3 {
			v := Nil
			if i < n {
				v = t.stack[from+i]
			}
			f.regs[base+i] = v
		}
		t.top = from
		for {
			f.turn(at)
			f.site = at
			var got []Value
			if fn := f.regs[base]; fn == t.Next && f.regs[base+1].Table() != nil {
				got = f.pairsStep(base)
			} else {
				args := t.push(2)
				t.stack[args], t.stack[args+1] = f.regs[base+1], f.regs[base+2]
				got = t.invoke(fn, args, 2)
			}
			if len(got) == 0 || got[0].o == nil {
				return next
			}
			f.regs[base+2] = got[0]
			for i, set := range sets {
				if i < len(got) {
					set(f, got[i])
				} else {
					set(f, Nil)
				}
			}
			if sig := body(f); sig != next {
				if sig == broke {
					return next
				}
				return sig
			}
		}
	}
}

// pairsStep is next without a call.
func (f *frame) pairsStep(base int) []Value {
	tb := f.regs[base+1].Table()
	k, v, ok := tb.Next(f.regs[base+2])
	if !ok {
		f.t.Raise(String("invalid key to 'next'"))
	}
	t := f.t
	t.pair[0], t.pair[1] = k, v
	return t.pair[:]
}

func genReturn(s *syntax.ReturnStmt) exec {
	switch len(s.Values) {
	case 0:
		return func(f *frame) signal {
			f.ret = nil
			return returned
		}
	case 1:
		switch c := s.Values[0].(type) {
		case *syntax.CallExpr, *syntax.MethodExpr:
			return genTailCall(c)
		case *syntax.VarargExpr:
			return func(f *frame) signal {
				f.ret = f.varargs
				return returned
			}
		}
		val := genExpr(s.Values[0])
		return func(f *frame) signal {
			f.one[0] = val(f)
			f.ret = f.one[:]
			return returned
		}
	}
	list := genPushed(s.Values)
	return func(f *frame) signal {
		base, n := list(f)
		f.ret = f.t.stack[base : base+n]
		return returned
	}
}

// genTailCall hands a call of a Lua function to callLua, which reuses the activation.
func genTailCall(e syntax.Expr) exec {
	call := genCallParts(e)
	return func(f *frame) signal {
		fv, base, n := call(f)
		t := f.t
		if fv.o == nil || fv.o.kind != KindFunction || fv.o.fn.native != nil {
			f.ret = t.invoke(fv, base, n)
			return returned
		}
		f.tail, f.ret = fv, t.stack[base:base+n]
		return tailCall
	}
}
