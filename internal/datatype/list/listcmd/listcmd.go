// Package listcmd implements the list commands.
//
// Each small group of commands has its own file, and the handler of command X is runX.
// Elements go straight from the list to the reply buffer. Handlers allocate only for
// errors, for moving long elements, and for blocking.
package listcmd

import (
	"sigrun/internal/base/num"
	"sigrun/internal/command"
	"sigrun/internal/datatype/list"
	"sigrun/internal/net/resp"
	"sigrun/internal/storage/keyspace"
)

// Handlers returns the handlers of this package by the names of their rows.
func Handlers() map[string]command.Handler {
	return map[string]command.Handler{
		"blmove":     runBLMove,
		"blmovem":    runBLMoveM,
		"blmpop":     runBLMPop,
		"blpop":      runBLPop,
		"brpop":      runBRPop,
		"brpoplpush": runBRPopLPush,
		"lindex":     runLIndex,
		"linsert":    runLInsert,
		"llen":       runLLen,
		"lmove":      runLMove,
		"lmovem":     runLMoveM,
		"lmpop":      runLMPop,
		"lpop":       runLPop,
		"lpos":       runLPos,
		"lpush":      runLPush,
		"lpushx":     runLPushX,
		"lrange":     runLRange,
		"lrem":       runLRem,
		"lset":       runLSet,
		"ltrim":      runLTrim,
		"rpop":       runRPop,
		"rpoplpush":  runRPopLPush,
		"rpush":      runRPush,
		"rpushx":     runRPushX,
	}
}

// Command names and keywords used in effects.
var (
	wordLMove     = []byte("LMOVE")
	wordLPop      = []byte("LPOP")
	wordLPush     = []byte("LPUSH")
	wordRPush     = []byte("RPUSH")
	wordRPop      = []byte("RPOP")
	wordRPopLPush = []byte("RPOPLPUSH")
)

// Names of the ends of a list.
const (
	front = true
	back  = false
)

// words holds the keyspace event names for one end of a list.
type words struct{ pop, push string }

// wordsOf returns the event names for the front or the back.
func wordsOf(atFront bool) words {
	if atFront {
		return words{"lpop", "lpush"}
	}
	return words{"rpop", "rpush"}
}

// popWord returns the command name for the effect of a pop from one end.
func popWord(atFront bool) []byte {
	if atFront {
		return wordLPop
	}
	return wordRPop
}

// pushWord returns LPUSH or RPUSH, for the effect of a push.
func pushWord(atFront bool) []byte {
	if atFront {
		return wordLPush
	}
	return wordRPush
}

// read looks k up for a reading command: ok is false if it is absent, and err set
// if it holds no list.
func read(c *command.Ctx, k keyspace.Key) (l list.List, ok bool, err error) {
	o, ok, err := c.Read(k, list.Is)
	if ok {
		l = list.Of(o)
	}
	return l, ok, err
}

// edit is a list that a command changes.
type edit struct {
	list.List
	m keyspace.Mutable
}

// open looks up the list at k for writing. ok is false if the key is absent, and err is set if it has another type.
func (e *edit) open(c *command.Ctx, k keyspace.Key) (ok bool, err error) {
	if ok, err = c.Mutate(&e.m, k, list.Is); ok {
		e.List = list.Of(e.m.Object)
	}
	return ok, err
}

// save puts the list into its record, after n changes.
func (e *edit) save(n int) {
	e.m.Set(e.Kind, e.Word)
	e.m.Changed(n)
}

// shrunk finishes the removal of n elements from the list at k. It sends the event, saves the list, and deletes the key
// if the list is empty.
func (e *edit) shrunk(c *command.Ctx, k keyspace.Key, n int, event string) {
	c.Event(command.EventList, event, k.B)
	if e.Len() > 0 {
		e.Shrink(c.Settings.Limits)
		e.save(n)
		return
	}
	e.save(n)
	e.m.Remove()
	c.Event(command.EventGeneric, "del", k.B)
}

// reply answers with an element.
func reply(w *resp.Writer, e list.Element) {
	if e.IsInt {
		w.BulkInt(e.Int)
		return
	}
	w.Bulk(e.Bytes())
}

// view replies with an element, without copying it if possible; see resp.Writer.View.
func view(w *resp.Writer, e list.Element) {
	if e.IsInt {
		w.BulkInt(e.Int)
		return
	}
	w.View(e.Bytes())
}

// integer parses an integer argument.
func integer(b []byte) (n int64, err error) {
	n, ok := num.ParseInt(b)
	if !ok {
		return 0, command.ErrNotInteger
	}
	return n, nil
}

// end parses LEFT or RIGHT.
func end(b []byte) (end bool, err error) {
	switch {
	case command.Is(b, "left"):
		return front, nil
	case command.Is(b, "right"):
		return back, nil
	}
	return false, command.ErrSyntax
}

// span is the part of n elements between the indexes start and stop, both inclusive
// and counted from the end if negative.
func span(n int, start, stop int64) (from, count int) {
	size := int64(n)
	if start < 0 {
		start = max(start+size, 0)
	}
	if stop < 0 {
		stop += size
	}
	stop = min(stop, size-1)
	if start > stop {
		return 0, 0
	}
	return int(start), int(stop - start + 1)
}
