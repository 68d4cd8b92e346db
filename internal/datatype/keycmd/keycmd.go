// Package keycmd implements the commands for keys of any type, such as those that
// find, expire, move and inspect them.
//
// It knows types only by name, and leaves type-specific work to the value's class.
package keycmd

import (
	"sigrun/internal/command"
	"sigrun/internal/storage/keyspace"
	"sigrun/internal/storage/value"
)

// Handlers returns the handlers of this package by the names of their rows.
func Handlers() map[string]command.Handler {
	return map[string]command.Handler{
		"copy":            runCopy,
		"del":             runDel,
		"dump":            runDump,
		"exists":          runExists,
		"expire":          runExpire,
		"expireat":        runExpireAt,
		"expiretime":      runExpireTime,
		"keys":            runKeys,
		"move":            runMove,
		"object|encoding": runObjectEncoding,
		"object|freq":     runObjectFreq,
		"object|help":     runObjectHelp,
		"object|idletime": runObjectIdleTime,
		"object|refcount": runObjectRefCount,
		"persist":         runPersist,
		"pexpire":         runPExpire,
		"pexpireat":       runPExpireAt,
		"pexpiretime":     runPExpireTime,
		"pttl":            runPTTL,
		"randomkey":       runRandomKey,
		"rename":          runRename,
		"renamenx":        runRenameNX,
		"restore":         runRestore,
		"restore-asking":  runRestore,
		"scan":            runScan,
		"sort":            runSort,
		"sort_ro":         runSortRO,
		"touch":           runTouch,
		"ttl":             runTTL,
		"type":            runType,
		"unlink":          runDel,
	}
}

// peek looks k up without updating its LRU or LFU data, for commands that do not use the value.
func peek(c *command.Ctx, k keyspace.Key) (o value.Object, ok bool) {
	o, ok = c.Tx.LookupNoTouch(k)
	if !ok {
		missed(c, k)
	}
	return o, ok
}

// read looks k up and counts the access.
func read(c *command.Ctx, k keyspace.Key) (o value.Object, ok bool) {
	o, ok = c.Tx.LookupRead(k)
	if !ok {
		missed(c, k)
	}
	return o, ok
}

func missed(c *command.Ctx, k keyspace.Key) {
	c.Event(command.EventKeyMiss, "keymiss", k.B)
}
