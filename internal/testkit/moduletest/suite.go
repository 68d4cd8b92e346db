// Package modules compares the commands that other servers get from modules with a real
// Valkey that has those of Redis Stack loaded. Each family has a Suite in a test file of its
// own. Replies must match byte for byte in RESP2 and RESP3, unless a Rule or a script says
// why not.
//
// Random streams have fixed seeds. SIGRUN_MODULE_ROUNDS=n runs n rounds of each.
package modules

import (
	"bytes"
	"fmt"
	"os"
	"slices"
	"strconv"
	"strings"
	"testing"

	"sigrun/internal/base/rng"
	"sigrun/internal/testkit"
)

// Suite says how the commands of one family are compared.
type Suite struct {
	Peer  func(t testing.TB, args ...string) *testkit.Server // nil: testkit.StartModulePeer
	Args  []string                                           // for both servers
	Rules []Rule
}

// Rule accepts replies that differ by chance or on purpose.
type Rule struct {
	Commands string // names in upper case, separated by blanks; "" for all
	Why      string
	Same     func(args []string, peer, ours testkit.Reply) bool
}

// Pair is a connection to each of the two servers.
type Pair struct {
	T          *testing.T
	Peer, Ours *testkit.Client
	Proto      int

	rules   []Rule
	history []string
}

// Run starts both servers and calls test for RESP2 and RESP3, each time without data.
func (s Suite) Run(t *testing.T, test func(p *Pair)) {
	if s.Peer == nil {
		s.Peer = testkit.StartModulePeer
	}
	peer, ours := s.Peer(t, s.Args...), testkit.StartSigrun(t, s.Args...)
	for _, proto := range []int{2, 3} {
		t.Run(fmt.Sprint("RESP", proto), func(t *testing.T) {
			p := &Pair{T: t, Peer: peer.Dial(t), Ours: ours.Dial(t), Proto: proto, rules: s.Rules}
			p.Peer.Hello(proto)
			p.Ours.Hello(proto)
			p.Do("FLUSHALL")
			test(p)
		})
	}
}

// Stream calls round that many times for each protocol, each time without data and with
// another seed.
func (s Suite) Stream(t *testing.T, rounds int, round func(p *Pair, r Rand)) {
	if n, err := strconv.Atoi(os.Getenv("SIGRUN_MODULE_ROUNDS")); err == nil {
		rounds = n
	}
	s.Run(t, func(p *Pair) {
		for seed := range rounds {
			p.Do("FLUSHALL")
			p.history = []string{fmt.Sprint("# round ", seed)}
			round(p, Rand{rng.New(uint64(2*seed + p.Proto))})
		}
	})
}

// Do sends a command to both servers and returns Sigrun's reply. If the replies differ, it
// ends the test and prints the commands so far as a script.
func (p *Pair) Do(args ...string) testkit.Reply {
	p.T.Helper()
	peer, ours := p.Both(args...)
	if !p.Same(args, peer, ours) {
		p.T.Fatalf("\n%s\npeer: %s\nours: %s", strings.Join(p.history, "\n"), Show(peer), Show(ours))
	}
	return ours
}

// Both sends a command to both servers and compares nothing.
func (p *Pair) Both(args ...string) (peer, ours testkit.Reply) {
	p.T.Helper()
	line := ">"
	for _, arg := range args {
		line += " " + testkit.Quote(arg)
	}
	p.history = append(p.history, line)
	return p.Peer.Do(args...), p.Ours.Do(args...)
}

// Same reports whether two replies to a command are equal, or a rule accepts them.
func (p *Pair) Same(args []string, peer, ours testkit.Reply) bool {
	return bytes.Equal(peer.Raw, ours.Raw) || slices.ContainsFunc(p.rules, func(r Rule) bool {
		applies := r.Commands == "" || slices.Contains(strings.Fields(r.Commands), strings.ToUpper(args[0]))
		return applies && r.Same(args, peer, ours)
	})
}

// CrossRestore replaces key on each server by the other server's DUMP of it, if it exists.
func (p *Pair) CrossRestore(key string) {
	p.T.Helper()
	if peer, ours := p.Both("DUMP", key); !peer.Nil || !ours.Nil {
		p.Peer.MustDo("RESTORE", key, "0", ours.Text, "REPLACE")
		p.Ours.MustDo("RESTORE", key, "0", peer.Text, "REPLACE")
	}
}

// Show formats a reply on one line: each value with its RESP type, aggregates in brackets.
func Show(r testkit.Reply) string {
	switch {
	case r.Nil:
		return string(r.Kind) + "nil"
	case r.Kind == testkit.Bulk:
		return testkit.Quote(r.Text)
	case r.Kind == testkit.Array || r.Kind == testkit.Map || r.Kind == testkit.Set:
		elems := make([]string, len(r.Elems))
		for i, e := range r.Elems {
			elems[i] = Show(e)
		}
		return string(r.Kind) + "[" + strings.Join(elems, " ") + "]"
	}
	return string(r.Kind) + r.Text
}

// Rand is the source of chance of one round.
type Rand struct{ *rng.Source }

// IntN returns a number from 0 to n-1.
func (r Rand) IntN(n int) int { return int(r.Uint64n(uint64(n))) }

// Pick returns one of the choices.
func Pick[T any](r Rand, choices ...T) T { return choices[r.IntN(len(choices))] }
