// Package moduletest helps to test the commands that other servers get from modules. It compares Sigrun with a real
// server that has the module, in recorded scripts and in live random streams. Replies must match byte for byte in RESP2
// and RESP3, unless a Rule or a script says why not.
//
// Random streams have fixed seeds. SIGRUN_MODULE_ROUNDS=n runs n rounds of each.
package moduletest

import (
	"bytes"
	"fmt"
	"os"
	"strconv"
	"strings"
	"testing"

	"sigrun/internal/base/rng"
	"sigrun/internal/testkit"
	"sigrun/internal/testkit/scripttest"
)

// Suite says how the commands of one module are compared.
type Suite struct {
	// Peer starts the server for Run and Stream; nil stands for testkit.StartModulePeer. A script names its own.
	Peer  func(t testing.TB, args ...string) *testkit.Server
	Args  []string // command-line options for both servers
	Rules []Rule
}

// Rule accepts replies that differ by chance or on purpose.
type Rule = scripttest.Rule

// Scripts checks the recorded scripts that match a pattern, such as "testdata/*.txt". It needs no peer.
func (s Suite) Scripts(t *testing.T, pattern string) {
	t.Helper()
	scripttest.Suite{Args: s.Args, Rules: s.Rules}.Run(t, pattern)
}

// Run starts both servers and calls test for RESP2 and RESP3, each time without data. It needs the peer, and so skips
// the test unless SIGRUN_TESTS=all.
func (s Suite) Run(t *testing.T, test func(p *Pair)) {
	if s.Peer == nil {
		s.Peer = testkit.StartModulePeer
	}
	peer := s.Peer(t, s.Args...)
	ours := testkit.StartSigrun(t, s.Args...)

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

// Stream compares both servers on random commands. For each protocol it calls round the given number of times, each
// time with empty databases and a new seed.
func (s Suite) Stream(t *testing.T, rounds int, round func(p *Pair, r Rand)) {
	if n, err := strconv.Atoi(os.Getenv("SIGRUN_MODULE_ROUNDS")); err == nil {
		rounds = n
	}
	s.Run(t, func(p *Pair) {
		for seed := range rounds {
			p.Do("FLUSHALL")
			p.history = []string{fmt.Sprint("# round ", seed)}
			round(p, NewRand(uint64(2*seed+p.Proto)))
		}
	})
}

// Pair is a connection to each of the two servers.
type Pair struct {
	T          *testing.T
	Peer, Ours *testkit.Client
	Proto      int

	rules   []Rule
	history []string
}

// Do sends a command to both servers and returns Sigrun's reply. If the replies differ, it ends the test and prints
// the commands so far as a script.
func (p *Pair) Do(args ...string) testkit.Reply {
	p.T.Helper()
	peer, ours := p.Both(args...)
	if !p.Same(args, peer, ours) {
		p.T.Fatalf("\n%s\npeer: %s\nours: %s", p.Script(), testkit.Show(peer), testkit.Show(ours))
	}
	return ours
}

// Both sends a command to both servers and compares nothing.
func (p *Pair) Both(args ...string) (peer, ours testkit.Reply) {
	p.T.Helper()
	p.history = append(p.history, "> "+testkit.ShowArgs(args))
	return p.Peer.Do(args...), p.Ours.Do(args...)
}

// Script returns the commands of this round that went to both servers, as the steps of a script.
func (p *Pair) Script() string { return strings.Join(p.history, "\n") }

// Same reports whether two replies to a command are equal, or a rule accepts them.
func (p *Pair) Same(args []string, peer, ours testkit.Reply) bool {
	return bytes.Equal(peer.Raw, ours.Raw) || scripttest.Accepts(p.rules, args, peer, ours)
}

// CrossRestore replaces key on each server by the other server's DUMP of it, if it exists.
func (p *Pair) CrossRestore(key string) {
	p.T.Helper()
	peer, ours := p.Both("DUMP", key)
	if peer.Nil && ours.Nil {
		return
	}
	p.Peer.MustDo("RESTORE", key, "0", ours.Text, "REPLACE")
	p.Ours.MustDo("RESTORE", key, "0", peer.Text, "REPLACE")
}

// Rand is the source of random numbers for one round.
type Rand struct{ *rng.Source }

// NewRand returns a source that gives the same numbers for the same seed.
func NewRand(seed uint64) Rand { return Rand{rng.New(seed)} }

// IntN returns a number from 0 to n-1.
func (r Rand) IntN(n int) int { return int(r.Uint64n(uint64(n))) }

// Pick returns one of the choices.
func Pick[T any](r Rand, choices ...T) T { return choices[r.IntN(len(choices))] }
