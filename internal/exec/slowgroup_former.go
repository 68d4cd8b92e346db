package exec

// applygroup.go has replaced slowgroup.go, of which only mayBeSlow is in use. This file lets the rest compile.

type formerPool struct{ slow slowCommands }

type formerWorker struct{ inGroup bool }

func (p *applyPool) worker(int) *applyWorker { panic("BUG: a call into slowgroup.go") }
func (p *applyPool) orderVisible() bool      { panic("BUG: a call into slowgroup.go") }

var _, _ = (*applyPool).runSlow, slowCommands.record
