package lua

// A coroutine normally ends with the run that began it. A function library, however, may keep a suspended coroutine
// in a variable, and resume it in a later call. Such a library runs with RunLasting.
//
// Go ties an iter.Pull to the system thread of its creator, if that goroutine is locked to one, and ends the process
// when another thread resumes or stops it. Event loops are locked to their threads, and the next call may come from
// any loop. So lasting coroutines are begun, resumed and stopped only by goroutines that are not locked.

// lasting is the coroutines that have outlived the run that began them.
type lasting struct {
	coroutines map[*Coroutine]struct{}
	settled    int  // len(coroutines) after the last Settle
	running    bool // RunLasting is in progress
}

// RunLasting is Run, but the coroutines that fn leaves suspended stay alive, and a later RunLasting may resume them.
// They end when Settle no longer reaches them, or with Close. It costs a switch to another goroutine and back, and
// must not be used between BeginRecycling and Recycle.
func (st *State) RunLasting(fn Value, args ...Value) (ret []Value, err *Error) {
	st.lasting.running = true
	defer func() { st.lasting.running = false }()
	onAnyThread(func() { ret, err = st.Run(fn, args...) })
	return ret, err
}

// Close ends the lasting coroutines, whose goroutines would otherwise keep the State in memory.
func (st *State) Close() { st.lasting.end(func(*Coroutine) bool { return true }) }

// keepCoroutines moves the suspended coroutines of the ending run to st.lasting, so that a later run can resume them.
func (st *State) keepCoroutines() {
	l := &st.lasting
	if l.coroutines == nil {
		l.coroutines = map[*Coroutine]struct{}{}
	}
	for _, co := range st.coroutines {
		l.coroutines[co] = struct{}{}
		co.lasts = true
	}
	st.coroutines = nil
	if st.watch.deep { // the large stacks may be unreachable coroutines, which only Settle frees
		st.watch.deep, st.settled = false, -1
	}
}

// end stops the lasting coroutines that are unwanted.
func (l *lasting) end(unwanted func(*Coroutine) bool) {
	if len(l.coroutines) > 0 {
		onAnyThread(func() {
			for co := range l.coroutines {
				if unwanted(co) {
					co.end()
				}
			}
		})
	}
	l.settled = len(l.coroutines)
}

// crowded reports whether coroutines created since the last Settle, which may all be garbage, have used over half of
// the remaining slots.
func (l *lasting) crowded() bool { return len(l.coroutines) > (l.settled+maxCoroutines)/2 }

// onAnyThread calls f on a goroutine that is not locked to a thread, and waits for it. A panic goes on in the caller.
func onAnyThread(f func()) {
	done := make(chan any, 1)
	go func() {
		defer func() { done <- recover() }()
		f()
	}()
	if bug := <-done; bug != nil {
		panic(bug)
	}
}
