package lua

// Run calls a function from outside with nothing else running, and puts the state in order afterwards. The results are
// valid until the next call. The State keeps them alive until then, unless the caller clears the slice.
func (st *State) Run(fn Value, args ...Value) (ret []Value, err *Error) {
	st.budget, st.watch.others, st.heap = ticksPerCheck, -1, -1
	st.native = 0 // a coroutine that is stopped leaves any value here
	defer st.endRun()
	ret, err = st.main.PCall(fn, args...)
	st.rets = append(st.rets[:0], ret...)
	return st.rets, err
}

// endRun makes the state ready for the next Run, also after a panic.
func (st *State) endRun() {
	st.running, st.watch.resumed = nil, false
	if st.lasting.running {
		st.keepCoroutines()
	} else {
		st.endCoroutines()
		st.shrinkStacks()
	}
	st.env = nil
	m := st.main
	m.one, m.pair = [1]Value{}, [2]Value{}
	clear(m.stack)
	for _, f := range m.frames {
		f.ret, f.varargs, f.cells, f.fn, f.one[0], f.tail = nil, nil, nil, nil, Nil, Nil
		f.regs = nil
	}
	if len(m.stack) > 1<<14 {
		m.stack = make([]Value, mainStack)
	}
	m.stack = m.stack[:firstStack]
	if len(m.frames) > 256 {
		m.frames = m.frames[:256:256]
	}
}
