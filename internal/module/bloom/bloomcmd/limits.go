package bloomcmd

import (
	"errors"

	"sigrun/internal/command"
	"sigrun/internal/memory/budget"
	"sigrun/internal/module/bloom/sketch"
)

const errTooLarge = command.ReplyError("ERR Insufficient memory: the sketch exceeds sketch-max-allocation")

// quota returns the command's memory and work limits. A replayed command has none, because the server that first ran it
// has accepted it.
func (in *instance) quota(c *command.Ctx) sketch.Quota {
	if c.Replayed() {
		return sketch.Quota{Bytes: sketch.MaxQuota}
	}
	return sketch.Quota{Bytes: uint64(in.config.Int(settingMaxAllocation)), Budget: c.Budget()}
}

// limitErrorOr maps an error of package sketch to a reply. Budget and size limits have their own replies; any other
// error becomes otherwise.
func limitErrorOr(err error, otherwise command.ReplyError) error {
	switch {
	case overBudget(err):
		return err
	case errors.Is(err, sketch.ErrTooLarge):
		return errTooLarge
	}
	return otherwise
}

func overBudget(err error) bool {
	return errors.Is(err, budget.ErrMemory) || errors.Is(err, budget.ErrWork)
}

// charge returns an error unless the command may take that many steps.
func charge(c *command.Ctx, steps int) error {
	c.Budget().Work(steps)
	return c.Budget().Err()
}

// stepsForItems is the work for all arguments after the key, if each takes that many steps.
func stepsForItems(c *command.Ctx, steps int) int {
	return budget.Product(len(c.Argv)-firstItem, steps)
}

// chargeGrid charges the budget for visiting the grid cells of each item in the command.
func chargeGrid(c *command.Ctx, g sketch.Grid, argsPerItem int) error {
	for i := firstItem; i < len(c.Argv); i += argsPerItem {
		c.Budget().Work(g.Steps(c.Arg(i)))
	}
	return c.Budget().Err()
}
