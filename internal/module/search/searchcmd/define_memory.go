package searchcmd

import (
	"sigrun/internal/command"
	"sigrun/internal/module/search"
	"sigrun/internal/module/search/schema"
)

// chargeParsing charges the budget for reading a definition from the arguments of c. Any of them
// may be a JSON path or a filter, but only a long one makes much of a difference.
func chargeParsing(c *command.Ctx) error {
	const short, argumentBytes = 64, 128
	for _, arg := range c.Argv {
		if !c.Budget().Take(argumentBytes + schema.CompiledFactor*max(len(arg)-short, 0)) {
			break
		}
	}
	return c.Budget().Err()
}

// chargeDefinition charges the budget for keeping def in place of old, which may be nil.
func chargeDefinition(c *command.Ctx, old, def *schema.Schema) error {
	growth := search.DefinitionBytes(def)
	if old != nil {
		growth -= search.DefinitionBytes(old)
	}
	c.Budget().Keep(int(max(growth, 0)))
	return c.Budget().Err()
}
