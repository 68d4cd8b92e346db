package badinput

import (
	"slices"
	"strings"
	"testing"

	"sigrun/test/harness"
)

const forbiddenKey = "other"

// nearCalls returns c and the calls that are one mistake away from it: a word replaced by a
// forbidden key, by a number or by another word of c, the end cut off, two words repeated.
func nearCalls(c call) []call {
	near := []call{c}
	others := slices.Compact(slices.Sorted(slices.Values(append(c.line()[1:], forbiddenKey, "0", "-1", "99"))))
	for i, w := range c {
		if w.arg == nil {
			continue
		}
		near = append(near, c[:i])
		for _, text := range others {
			changed := c.with(i, text)
			near = append(near, changed)
			if c[i-1].token {
				near = append(near, slices.Concat(c, changed[i-1:i+1]), slices.Concat(changed, c[i-1:i+1]))
			}
		}
	}
	return near
}

// A user may use one key of one database. Nothing else may change, whether the user sends a
// call or a script makes it, and ACL DRYRUN predicts each denial. TestKeysAreThoseChecked
// in internal/server watches the handlers from within, and so also sees what they read.
func TestUsersChangeOnlyWhatTheyMay(t *testing.T) {
	r := start(t)
	r.MustDo("ACL", "SETUSER", "limited", "on", "nopass", "+@all", "~"+sampleKey, "db=0")
	login, logout := lines("AUTH limited x"), lines("RESET; DEL k")
	denials := 0
	for _, spec := range r.commands() {
		var calls []call
		for _, c := range r.validCalls(spec) {
			calls = append(calls, nearCalls(c)...)
		}
		calls = sampled(&r.gen, calls, 32)
		sample := lines(sampleFor(spec))
		r.Pipeline(slices.Concat(lines("RESET; FLUSHALL"), sample, lines("RENAME k "+forbiddenKey))...)
		before := r.MustDo("DEBUG", "DIGEST").Text
		var batch [][]string
		for _, c := range calls {
			line := c.line()
			asked := [][]string{
				append([]string{"ACL", "DRYRUN", "limited"}, line...),
				append([]string{"COMMAND", "GETKEYSANDFLAGS"}, line...),
			}
			scripted := [][]string{append([]string{"EVAL", "return server.call(unpack(ARGV))", "0"}, line...)}
			batch = append(batch, slices.Concat(sample, asked, login, atOnce(line), scripted, logout)...)
		}
		replies := r.Pipeline(batch...)
		for i, c := range calls {
			own := replies[i*len(batch)/len(calls)+len(sample):]
			predicted, queued := own[0], own[4]
			denied := strings.HasPrefix(queued.Text, "NOPERM")
			if denied != (!predicted.IsOK() && !predicted.IsError()) {
				t.Errorf("%q: got %s, but ACL DRYRUN says %s", c.line(), queued, predicted)
			}
			if denied {
				denials++
			}
		}
		if r.MustDo("DEBUG", "DIGEST").Text != before {
			t.Errorf("%s changed forbidden data; the keys are now %q", spec.Name, r.MustDo("KEYS", "*").Texts())
		}
	}
	if denials < harness.Repeats(30, 1000, 1000) {
		t.Errorf("only %d calls were denied", denials)
	}
}

// Every piece of a valid rule is a rule or an error, and an error leaves the user as it was.
func TestRulesApplyWholeOrNotAtAll(t *testing.T) {
	r := start(t)
	describe := []string{"ACL", "GETUSER", "u"}
	hash := strings.Repeat("0", 64)
	for _, rule := range []string{
		"%RW~key", "%R~key", "&news", "+config|get", "-config|set", "+select|0", "-@read", "db=0,1", ">word", "<word",
		"#" + hash, "!" + hash, `("+get" '~a')`, "reset",
	} {
		for i := range len(rule) + 1 {
			head, tail := rule[:i], rule[i:]
			pieces := []string{
				head, tail, rule[:max(i-1, 0)] + tail, "(" + head + ")", head + "\x00" + tail, "(+get " + tail + " )",
			}
			for _, piece := range sampled(&r.gen, pieces, 3) {
				reset := []string{"ACL", "SETUSER", "u", "reset"}
				change := append([]string{"ACL", "SETUSER", "u", "on"}, strings.Split(piece, " ")...)
				replies := r.Pipeline(reset, describe, change, describe, []string{"ACL", "LIST"})
				if replies[2].IsError() && replies[1].String() != replies[3].String() {
					t.Errorf("%q changed the user and then failed: %s", piece, replies[2])
				}
				r.MustDo("ACL", "DELUSER", "u")
			}
		}
	}
}
