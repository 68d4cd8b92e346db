package models

import (
	"fmt"
	"strconv"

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
	PTTL             // PTTL k
	CAS              // SET k v in a transaction under WATCH that went through
)

var opNames = [...]string{
	"SET", "SET PX", "GET", "INCRBY", "DEL", "SET NX", "GETDEL", "PEXPIRE", "PTTL", "SET under WATCH",
}

// Call is the input of an operation on one key.
type Call struct {
	Op       Op
	Key      int
	Value    int64 // to set or add
	TTL      int64 // milliseconds
	Sent     int64 // wall clock in milliseconds: no later than the server ran it
	Answered int64 // and no earlier
}

// Reply is what the server told of the key as it was before the call.
type Reply struct {
	Told  bool  // whether the reply says if the key was there
	There bool  // the key existed
	Value int64 // the key's value; 0 if the reply does not say
	Exact bool  // whether value counts
	TTL   int64 // the reply to PTTL
}

// keyState is what one key holds. The zero value is a key that is not there.
type keyState struct {
	there bool
	value int64

	// The deadline is between soon and latest, in milliseconds of the wall clock. Both are 0 if there is none.
	soon, latest int64
	// ttl is the time to live that a call has last set or seen, in milliseconds.
	ttl int64
}

// KeyModel explains calls on one key at a time. Each call happens at one instant between Sent and Answered, and a key's
// time to live never grows by itself. The server must share the clients' clock, because the model has no tolerance.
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
	mayLive := s.there && (!mortal || c.Sent <= s.latest)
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
	if c.Op == PTTL {
		return s.observeTTL(c, r.TTL)
	}
	return true, apply(c, s, true)
}

// observeTTL reports whether an existing key can answer PTTL with ttl, and narrows its deadline accordingly.
func (s keyState) observeTTL(c Call, ttl int64) (bool, keyState) {
	if s.soon == 0 {
		return ttl == -1, s
	}
	if ttl < 0 || ttl > s.ttl {
		return false, s
	}
	s.ttl = ttl
	s.soon = max(s.soon, c.Sent+ttl)
	s.latest = min(s.latest, c.Answered+ttl)
	return s.soon <= s.latest, s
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
	s.ttl = c.TTL
	s.soon = c.Sent + c.TTL
	s.latest = c.Answered + c.TTL
	return s
}

// Command returns the words of the call, for the key with that name.
func (in Call) Command(key string) []string {
	value := strconv.FormatInt(in.Value, 10)
	ttl := strconv.FormatInt(in.TTL, 10)
	return [...][]string{
		Set: {"SET", key, value}, SetTTL: {"SET", key, value, "PX", ttl}, Get: {"GET", key},
		Incr: {"INCRBY", key, value}, Del: {"DEL", key}, SetNX: {"SET", key, value, "NX"},
		GetDel: {"GETDEL", key}, Expire: {"PEXPIRE", key, ttl}, PTTL: {"PTTL", key},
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
	case PTTL:
		return Reply{Told: true, There: answer.Int() != -2, TTL: answer.Int()}
	}
	return Reply{}
}
