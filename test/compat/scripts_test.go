package compat

import (
	"errors"
	"fmt"
	"path/filepath"
	"strings"
	"testing"

	"sigrun/internal/testkit"
	"sigrun/internal/testkit/scripttest"
)

// recorded compares Sigrun with the peer's recorded replies, by the rules of the live comparison.
var recorded = scripttest.Suite{
	Args: frequentCron,
	Rules: []scripttest.Rule{{
		Why:  "rules.go and differences.go give the reasons.",
		Same: (&comparer{scripted: true}).agree,
	}},
}

// TestScripts plays the conversations that people wrote.
func TestScripts(t *testing.T) {
	t.Parallel()
	recorded.Run(t, "testdata/*.txt")
}

// TestLiveScripts compares the conversations that cannot be recorded.
func TestLiveScripts(t *testing.T) {
	checkLiveScripts(t, startPair(t, testkit.StartSigrun))
}

func checkLiveScripts(t *testing.T, p *pair) {
	paths, err := filepath.Glob("testdata/live/*.txt")
	if err != nil || len(paths) == 0 {
		t.Fatalf("no scripts: %v", err)
	}
	for _, path := range paths {
		script, err := scripttest.Read(path)
		testkit.NoError(t, err)
		name := strings.TrimSuffix(filepath.Base(path), ".txt")
		for proto := 2; proto <= 3; proto++ {
			t.Run(fmt.Sprintf("%s/RESP%d", name, proto), func(t *testing.T) {
				script.CheckOnPeer(t, func() error { return compareScript(t, p, script, proto) })
			})
		}
	}
}

// compareScript plays a script on both servers, and returns an error for each difference.
func compareScript(t *testing.T, p *pair, script *scripttest.Script, proto int) error {
	peer, peerDigest := p.peer.playScript(t, script, proto)
	ours, ourDigest := p.ours.playScript(t, script, proto)

	var errs []error
	rules := comparer{queued: map[string][][]string{}}
	for i, step := range script.Steps {
		if !rules.same(step.Client, step.Args, peer[i], ours[i]) {
			where := fmt.Sprintf("%s:%d: %s", script.Path, step.Line, testkit.ShowArgs(step.Args))
			errs = append(errs, fmt.Errorf("%s\n%s", where, showBoth(peer[i], ours[i])))
		}
	}
	if peerDigest != ourDigest {
		errs = append(errs, fmt.Errorf("%s: %s", digestDiffers, p.diffData()))
	}
	return errors.Join(errs...)
}

// playScript plays a script on the emptied server. It returns the outcomes, and the digest of the data at the end.
func (s *side) playScript(t *testing.T, script *scripttest.Script, proto int) ([]scripttest.Outcome, string) {
	testkit.NoError(t, s.reset(1, 2, true))
	s.alone()
	outcomes := script.Play(t, s.addr, proto)
	digest, err := s.digest()
	testkit.NoError(t, err)
	return outcomes, digest
}
