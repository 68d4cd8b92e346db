package models

import (
	"fmt"
	"strconv"
	"strings"

	"github.com/anishathalye/porcupine"

	"sigrun/internal/base/rng"
	"sigrun/internal/testkit"
)

// crashKeys is how many strings, lists and fields of a hash there are.
const crashKeys = 2

// crashState is what all keys hold. A list is its elements, each with a comma.
type crashState struct {
	number [crashKeys]int64
	list   [crashKeys]string
	field  [crashKeys]int64
}

// Step is one command on one key.
type Step struct {
	kind  int // index of crashKinds
	key   int
	value int64
}

// crashKinds are the commands: K and V stand for the key and the value. run changes
// the state and returns the reply, nil as "-".
var crashKinds = []struct {
	words string
	run   func(s *crashState, key int, value string, number int64) string
}{
	{"SET n:K V", func(s *crashState, key int, _ string, n int64) string { s.number[key] = n; return "OK" }},
	{"GET n:K", func(s *crashState, key int, _ string, _ int64) string { return orNil(s.number[key]) }},
	{"INCRBY n:K V", func(s *crashState, key int, _ string, n int64) string {
		s.number[key] += n
		return strconv.FormatInt(s.number[key], 10)
	}},
	{"RPUSH l:K V", func(s *crashState, key int, v string, _ int64) string { return s.push(key, s.list[key]+v+",") }},
	{"LPUSH l:K V", func(s *crashState, key int, v string, _ int64) string { return s.push(key, v+","+s.list[key]) }},
	{"LPOP l:K", func(s *crashState, key int, _ string, _ int64) string { return s.pop(key) }},
	{"LRANGE l:K 0 -1", func(s *crashState, key int, _ string, _ int64) string {
		return strings.TrimSuffix(s.list[key], ",")
	}},
	{"HINCRBY h f:K V", func(s *crashState, key int, _ string, n int64) string {
		s.field[key] += n
		return strconv.FormatInt(s.field[key], 10)
	}},
	{"HGET h f:K", func(s *crashState, key int, _ string, _ int64) string { return orNil(s.field[key]) }},
	{blockingPop, func(s *crashState, key int, _ string, _ int64) string {
		if v := s.pop(key); v != "-" {
			return fmt.Sprintf("l:%d,%s", key, v)
		}
		return "-"
	}},
}

// blockingPop waits, but not for long.
const blockingPop = "BLPOP l:K 0.05"

func orNil(n int64) string {
	if n == 0 {
		return "-"
	}
	return strconv.FormatInt(n, 10)
}

func (s *crashState) push(key int, list string) string {
	s.list[key] = list
	return strconv.Itoa(strings.Count(list, ","))
}

func (s *crashState) pop(key int) string {
	first, rest, ok := strings.Cut(s.list[key], ",")
	if !ok {
		return "-"
	}
	s.list[key] = rest
	return first
}

// RandomSteps returns the steps of one call: mostly one, and otherwise those of a transaction. next returns a positive
// value that no other step has.
func RandomSteps(chance *rng.Source, next func() int64) []Step {
	count, kinds := 1, len(crashKinds)
	if chance.Uint64n(4) == 0 {
		count = 2 + int(chance.Uint64n(2))
		kinds-- // the last one blocks
	}
	steps := make([]Step, count)
	for i := range steps {
		steps[i] = Step{int(chance.Uint64n(uint64(kinds))), int(chance.Uint64n(crashKeys)), next()}
	}
	return steps
}

// ReadAll returns steps that show the whole state.
func ReadAll() (steps []Step) {
	for kind := range crashKinds {
		for key := range crashKeys {
			if a := (Step{kind: kind, key: key}); a.Reads() {
				steps = append(steps, a)
			}
		}
	}
	return steps
}

// Reads reports whether the step never changes anything.
func (a Step) Reads() bool {
	name, _, _ := strings.Cut(crashKinds[a.kind].words, " ")
	return name == "GET" || name == "LRANGE" || name == "HGET"
}

// Command returns the words of the step. The second one is its key.
func (a Step) Command() []string {
	replace := strings.NewReplacer("K", strconv.Itoa(a.key), "V", strconv.FormatInt(a.value, 10))
	words := strings.Fields(crashKinds[a.kind].words)
	for i := range words[1:] {
		words[i+1] = replace.Replace(words[i+1])
	}
	return words
}

// run does a to s and returns the reply.
func (a Step) run(s *crashState) string {
	return crashKinds[a.kind].run(s, a.key, strconv.FormatInt(a.value, 10), a.value)
}

// LostReply is the output of a call whose reply the crash took away: it was done
// before the crash, or never.
const LostReply = "?"

// CrashModel explains calls that are lists of steps, done as one. The output is
// their replies, joined.
var CrashModel = (&porcupine.NondeterministicModel{
	Init: func() []any { return []any{crashState{}} },
	Step: func(state, input, output any) []any {
		s := state.(crashState)
		var replies []string
		for _, a := range input.([]Step) {
			replies = append(replies, a.run(&s))
		}
		switch {
		case output == LostReply:
			return []any{state, s}
		case output == strings.Join(replies, ";"):
			return []any{s}
		}
		return nil
	},
	DescribeOperation: func(input, output any) string {
		var all []string
		for _, a := range input.([]Step) {
			all = append(all, strings.Join(a.Command(), " "))
		}
		return fmt.Sprintf("%s → %v", strings.Join(all, "; "), output)
	},
}).ToModel()

// Plain is a reply as the model has it.
func Plain(r testkit.Reply) string {
	if r.Nil {
		return "-"
	}
	if r.Text == "" && len(r.Elems) > 0 {
		var all []string
		for _, elem := range r.Elems {
			all = append(all, elem.Text)
		}
		return strings.Join(all, ",")
	}
	return r.Text
}
