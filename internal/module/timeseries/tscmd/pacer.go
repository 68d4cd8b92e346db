package tscmd

import (
	"math"

	"sigrun/internal/command"
)

// Work in steps of about ten nanoseconds. Counting steps is cheaper than reading a clock, and repeatable.
const (
	stepsPerSeries = 40 // cost of finding a series and reading its labels
	stepsPerValue  = 5  // cost of printing a value
)

// sliceSteps is the work between two pauses. Tests lower it.
var sliceSteps = 10_000

// batchSize is how many samples are printed or reduced between two checks of the budget and the pacer.
const batchSize = 512

// pacer makes a query by labels pause at intervals, so that other commands can run; see [command.Ctx.EndSlice].
type pacer struct {
	c       *command.Ctx
	left    int    // steps left until the next pause
	release func() // unless nil, gives up the query's lock before a pause
	ended   error  // the error that EndSlice returned, if any
}

func newPacer(c *command.Ctx) *pacer {
	if inTransaction := c.Tx.Locks.All(); inTransaction {
		return &pacer{c: c, left: math.MaxInt}
	}
	return &pacer{c: c, left: sliceSteps}
}

// spend implements series.Pacer.
func (p *pacer) spend(steps int) (more bool) {
	p.left -= steps
	return p.left > 0 || p.pause()
}

func (p *pacer) pause() (more bool) {
	if p.release != nil {
		p.release()
	}
	if p.err() == nil {
		p.ended = p.c.EndSlice()
	}
	if p.err() != nil {
		return false
	}
	p.left = sliceSteps
	return true
}

// err says why the query has to end, or is nil.
func (p *pacer) err() error {
	if p.ended != nil {
		return p.ended
	}
	return p.c.Budget().Err()
}
