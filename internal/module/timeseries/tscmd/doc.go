// Package tscmd has the TS.* commands, in the dialect of RedisTimeSeries.
//
// These commands use keys that they do not name (command.Spec.Roams). A query by labels enters
// each shard. A write does so only when it reaches the destination of a rule, which most
// samples do not. Compaction is deterministic, so replicas get the samples of the source alone.
package tscmd

import (
	"sigrun/internal/command"
	"sigrun/internal/config"
)

// family has the handlers that depend on the settings.
type family struct{ config *config.Store }

// Handlers returns the handlers by the names of their commands.
func Handlers(settings *config.Store) map[string]command.Handler {
	f := family{settings}
	return map[string]command.Handler{
		"ts.create": f.runCreate, "ts.alter": runAlter, "ts.info": runInfo,
		"ts.add": f.runAdd, "ts.madd": f.runMAdd, "ts.incrby": f.runIncrBy, "ts.decrby": f.runIncrBy, "ts.del": runDel,
		"ts.createrule": runCreateRule, "ts.deleterule": runDeleteRule,
		"ts.get": runGet, "ts.read": runRead,
		"ts.range": runRange, "ts.revrange": runRange, "ts.nrange": runNRange, "ts.nrevrange": runNRange,
		"ts.mget": runByLabels, "ts.mrange": runByLabels, "ts.mrevrange": runByLabels,
		"ts.queryindex": runQueryIndex, "ts.querylabels": runQueryLabels,
	}
}
