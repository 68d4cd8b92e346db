package lua

// Tick counts a step of the script, and asks Interrupt after every so many.
func (st *State) Tick() {
	st.budget--
	if st.budget < 0 {
		st.check()
	}
}

// Charge counts work that took as long as n steps. The next Tick acts on it.
func (st *State) Charge(n int) { st.budget -= n }

func (st *State) check() {
	st.budget = ticksPerCheck
	st.checkStacks()
	if st.used-st.recycler.usedBefore > maxRecycled {
		st.recycler.abandon()
	}
	st.Poll()
}

// Poll asks Interrupt at once, and ends the script if that returns an error. It is for native functions whose work
// cannot be counted in steps.
func (st *State) Poll() {
	if st.Interrupt == nil {
		return
	}
	if err := st.Interrupt(); err != nil {
		panic(st.current().newError(String(err.Error()), true))
	}
}

// checkAt is check for a Lua function that stands at s.
func (st *State) checkAt(s *site) {
	st.current().caller().site = s
	st.check()
}
