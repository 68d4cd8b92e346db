package models

import (
	"fmt"
	"strconv"
	"time"

	"github.com/anishathalye/porcupine"

	"sigrun/internal/testkit"
)

// Op names what a call on one key did. Replies are reduced to what was seen of
// the key before the call: a number, or nothing.
type Op uint8

// The operations.
const (
	Set    Op = iota // SET k v
	SetTTL           // SET k v PX ms
	Get              // GET k
	Incr             // INCRBY k v
	Del              // DEL k
	SetNX            // SET k v NX
	GetDel           // GETDEL k
	Expire           // PEXPIRE k ms
	CAS              // SET k v in a transaction under WATCH that went through
)

var opNames = [...]string{"SET", "SET PX", "GET", "INCRBY", "DEL", "SET NX", "GETDEL", "PEXPIRE", "SET under WATCH"}

// Call is the input of an operation on one key.
type Call struct {
	Op       Op
	Key      int
	Value    int64 // to set or add
	TTL      int64 // milliseconds
	Sent     int64 // wall clock in microseconds: no later than the server ran it
	Answered int64 // and no earlier
}

// Reply is what the server told of the key as it was before the call.
type Reply struct {
	Told  bool  // whether the reply says if the key was there
	There bool  // it was
	Value int64 // it held; 0 if the reply does not say
	Exact bool  // whether value counts
}

// keyState is what one key holds. The zero value is a key that is not there.
type keyState struct {
	there  bool
	value  int64
	soon   int64 // from then on it may have expired, in microseconds; 0 for never
	latest int64 // and from then on it must have
}

// ClockSlack is how far the server's clock, which stands still during a tick and
// has milliseconds, may be from the time of a call.
const ClockSlack = 100 * time.Millisecond / time.Microsecond

// KeyModel explains calls on one key at a time.
var KeyModel = porcupine.Model{
	Partition: func(history []porcupine.Operation) [][]porcupine.Operation {
		byKey := map[int][]porcupine.Operation{}
		for _, o := range history {
			key := o.Input.(Call).Key
			byKey[key] = append(byKey[key], o)
		}
		var parts [][]porcupine.Operation
		for _, part := range byKey {
			parts = append(parts, part)
		}
		return parts
	},
	Init: func() any { return keyState{} },
	Step: func(state, input, output any) (bool, any) {
		return step(state.(keyState), input.(Call), output.(Reply))
	},
	DescribeOperation: func(input, output any) string {
		c, r := input.(Call), output.(Reply)
		return fmt.Sprintf("%s k%d %d ttl %d → %+v", opNames[c.Op], c.Key, c.Value, c.TTL, r)
	},
	DescribeState: func(state any) string { return fmt.Sprintf("%+v", state) },
}

// step reports whether a key in state s can answer c with r, and what it holds
// afterwards.
func step(s keyState, c Call, r Reply) (bool, keyState) {
	mortal := s.soon != 0
	mayLive := s.there && (!mortal || c.Sent < s.latest)
	mayBeGone := !s.there || mortal && c.Answered >= s.soon
	if !r.Told {
		return true, apply(c, s, false) // the call does not depend on what was there
	}
	if !r.There {
		return mayBeGone, apply(c, keyState{}, false)
	}
	if !mayLive || r.Exact && r.Value != s.value {
		return false, s
	}
	return true, apply(c, s, true)
}

// apply returns what the key holds after c, if it was there or not as told.
func apply(c Call, s keyState, there bool) keyState {
	switch c.Op {
	case Set, CAS:
		return keyState{there: true, value: c.Value}
	case SetTTL:
		return keyState{there: true, value: c.Value}.expiring(c)
	case Incr:
		s.there, s.value = true, s.value+c.Value
		return s
	case Del, GetDel:
		return keyState{}
	case SetNX:
		if !there {
			return keyState{there: true, value: c.Value}
		}
	case Expire:
		if there {
			return s.expiring(c)
		}
	}
	return s
}

func (s keyState) expiring(c Call) keyState {
	s.soon = c.Sent + c.TTL*1000 - int64(ClockSlack)
	s.latest = c.Answered + c.TTL*1000 + int64(ClockSlack)
	return s
}

// Command returns the words of the call, for the key with that name.
func (in Call) Command(key string) []string {
	value := strconv.FormatInt(in.Value, 10)
	ttl := strconv.FormatInt(in.TTL, 10)
	return [...][]string{
		Set: {"SET", key, value}, SetTTL: {"SET", key, value, "PX", ttl}, Get: {"GET", key},
		Incr: {"INCRBY", key, value}, Del: {"DEL", key}, SetNX: {"SET", key, value, "NX"},
		GetDel: {"GETDEL", key}, Expire: {"PEXPIRE", key, ttl},
	}[in.Op]
}

// Told is what answer says of the key as it was before.
func (in Call) Told(answer testkit.Reply) Reply {
	switch in.Op {
	case Get, GetDel:
		return Reply{Told: true, There: !answer.Nil, Value: answer.Int(), Exact: true}
	case Incr: // values are positive, so a sum of no more than was added had nothing there
		before := answer.Int() - in.Value
		return Reply{Told: true, There: before != 0, Value: before, Exact: true}
	case Del, Expire:
		return Reply{Told: true, There: answer.Int() == 1}
	case SetNX:
		return Reply{Told: true, There: answer.Nil}
	}
	return Reply{}
}
