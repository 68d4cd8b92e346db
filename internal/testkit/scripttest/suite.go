package scripttest

import (
	"errors"
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"sigrun/internal/testkit"
)

var rewrite = flag.Bool("rewrite", false, "record the peer's replies in the scripts under test")

// Rewriting reports whether the test was started with -rewrite. It ends the test if peers are not enabled then.
func Rewriting(t testing.TB) bool {
	t.Helper()
	if *rewrite && !testkit.All() {
		t.Fatal("-rewrite records from a peer, so it needs SIGRUN_TESTS=all")
	}
	return *rewrite
}

const (
	defaultPeer = "valkey"
	noPeer      = "none"
)

// peers are the servers that @peer may name.
var peers = map[string]starter{
	defaultPeer: testkit.StartPeer,
	"modules":   testkit.StartModulePeer,
	"redis-8.2": redis("8.2"),
	"redis-8.8": redis("8.8"),
}

func redis(series string) starter {
	return func(t testing.TB, args ...string) *testkit.Server { return testkit.StartRedis(t, series, args...) }
}

var protocols = []int{2, 3}

// timingTries is how often a peer may play a script, if a delay can change its replies.
const timingTries = 10

// Suite says how scripts are played and compared. The zero value plays each on new servers, and accepts only the
// differences that the script names.
type Suite struct {
	Args  []string // command-line options for both servers
	Rules []Rule

	// Rig, if set, plays a script in place of a Sigrun process, and returns an outcome for each step. Its clock moves
	// only at @wait, so its times must be exact.
	Rig func(t *testing.T, script *Script, proto int) []Outcome
}

// Run checks the scripts that match pattern, with the default [Suite].
func Run(t *testing.T, pattern string) {
	t.Helper()
	Suite{}.Run(t, pattern)
}

// Run checks the scripts that match a pattern, such as "testdata/*.txt", each in a subtest named after its file.
func (s Suite) Run(t *testing.T, pattern string) {
	t.Helper()
	paths, err := filepath.Glob(pattern)
	if err != nil || len(paths) == 0 {
		t.Fatalf("no script matches %s: %v", pattern, err)
	}
	for _, path := range paths {
		t.Run(strings.TrimSuffix(filepath.Base(path), ".txt"), func(t *testing.T) {
			script, err := Read(path)
			testkit.NoError(t, err)
			s.check(t, script)
		})
	}
}

func (s Suite) check(t *testing.T, script *Script) {
	hasPeer := script.peer != noPeer
	if Rewriting(t) && hasPeer {
		s.record(t, script)
		testkit.NoError(t, os.WriteFile(script.Path, []byte(script.String()), 0o644))

		var err error
		script, err = Read(script.Path) // for the new line numbers
		testkit.NoError(t, err)
	}
	testkit.NoError(t, script.checkDifferences())

	// What the peer does has nothing to do with how Sigrun was built, so the special builds do not ask it again.
	isSpecialBuild := testkit.Race || testkit.Portable
	for _, proto := range protocols {
		t.Run(fmt.Sprint("RESP", proto), func(t *testing.T) { s.checkSigrun(t, script, proto) })
		if testkit.All() && hasPeer && !isSpecialBuild {
			t.Run(fmt.Sprint("peer-RESP", proto), func(t *testing.T) { s.checkPeer(t, script, proto) })
		}
	}
}

func (s Suite) checkSigrun(t *testing.T, script *Script, proto int) {
	if s.Rig != nil {
		outcomes := script.normalize(s.Rig(t, script, proto))
		testkit.NoError(t, comparer{script: script, rules: s.Rules}.checkSigrun(outcomes, proto))
		return
	}
	outcomes := script.normalize(script.playOnNew(t, testkit.StartSigrun, s.Args, proto))
	testkit.NoError(t, s.onRunningClock(script).checkSigrun(outcomes, proto))
}

func (s Suite) checkPeer(t *testing.T, script *Script, proto int) {
	script.CheckOnPeer(t, func() error {
		return s.onRunningClock(script).checkPeer(s.askPeer(t, script, proto), proto)
	})
}

func (s Suite) askPeer(t *testing.T, script *Script, proto int) []Outcome {
	return script.normalize(script.playOnNew(t, peers[script.peer], s.Args, proto))
}

func (s Suite) onRunningClock(script *Script) comparer {
	return comparer{script: script, rules: s.Rules, slack: realSlack}
}

// record replaces the peer's lines that no longer match what it does.
func (s Suite) record(t *testing.T, script *Script) {
	resp2 := s.askPeer(t, script, 2)
	resp3 := s.askPeer(t, script, 3)
	s.onRunningClock(script).update(resp2, resp3)
}

// CheckOnPeer fails the test if check does, which plays the script on a peer. No test controls a peer's clock, so if a
// delay can change the replies, check gets several tries and is left to `make test-all`.
func (s *Script) CheckOnPeer(t *testing.T, check func() error) {
	t.Helper()
	tries := 1
	if s.retry || slices.ContainsFunc(s.Steps, (*Step).involvesTime) {
		testkit.Slow(t) // CI asks the peers with -short
		tries = timingTries
	}
	err := check()
	for ; err != nil && tries > 1; tries-- {
		t.Log(err)
		err = check()
	}
	testkit.NoError(t, err)
}

// involvesTime reports whether the step waits, reads a time, or has one in its effects.
func (s *Step) involvesTime() bool {
	hasTime := func(line string) bool { return strings.Contains(line, " "+nowPrefix) }
	return s.Verb == VerbWait || s.leeway.timed || slices.ContainsFunc(s.peer.effects, hasTime)
}

// normalize gives outcomes the form of the script's records, in place.
func (s *Script) normalize(outcomes []Outcome) []Outcome {
	for i, step := range s.Steps {
		o := &outcomes[i]
		if step.leeway.timed {
			o.Reply = withRelativeTimes(o.Reply, o.Now)
		}
		if !s.effects {
			o.Effects = nil
		}
	}
	return outcomes
}

// checkDifferences returns an error for each step that declares an intended difference but expects the same as the
// peer.
func (s *Script) checkDifferences() error {
	var errs []error
	for _, step := range s.Steps {
		differsIn := func(proto int) bool {
			ours, _ := step.fromSigrun(proto)
			return ours.String() != step.fromPeer(proto).String()
		}
		if step.ours != nil && !slices.ContainsFunc(protocols, differsIn) {
			errs = append(errs, fmt.Errorf("%s: the peer does not differ", s.where(step)))
		}
	}
	return errors.Join(errs...)
}

func (c comparer) checkSigrun(outcomes []Outcome, proto int) error {
	withoutRules := c
	withoutRules.rules = nil

	var errs []error
	for i, step := range c.script.Steps {
		want, differs := step.fromSigrun(proto)
		if differs {
			errs = append(errs, withoutRules.check(i, want, outcomes[i]))
		} else {
			errs = append(errs, c.check(i, want, outcomes[i]))
		}
	}
	return errors.Join(errs...)
}

func (c comparer) checkPeer(outcomes []Outcome, proto int) error {
	var errs []error
	for i, step := range c.script.Steps {
		errs = append(errs, c.check(i, step.fromPeer(proto), outcomes[i]))
	}
	return errors.Join(errs...)
}

func (c comparer) check(i int, want, got Outcome) error {
	if c.same(i, want, got) {
		return nil
	}
	return fmt.Errorf("%s\n got: %.4000s\nwant: %.4000s", c.script.where(c.script.Steps[i]), got, want)
}

// update puts the peer's outcomes into the script, wherever they do not match its records.
func (c comparer) update(resp2, resp3 []Outcome) {
	for i, step := range c.script.Steps {
		recorded := &step.peer
		if !c.sameEffects(recorded.outcome(2), resp2[i]) {
			recorded.effects = resp2[i].Effects
		}
		if !c.sameReply(i, recorded.outcome(2), resp2[i]) {
			recorded.resp2 = &resp2[i]
		}

		implied := (&record{resp2: recorded.resp2}).outcome(3)
		switch {
		case c.sameReply(i, implied, resp3[i]):
			recorded.resp3 = nil
		case !c.sameReply(i, recorded.outcome(3), resp3[i]):
			recorded.resp3 = &resp3[i]
		}
	}
}
