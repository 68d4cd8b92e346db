package fleets

import (
	"fmt"
	"slices"
	"strconv"
	"strings"

	"sigrun/internal/testkit"
)

// Converge ends the test unless Compare finds all servers equal.
func Converge(primary *Node, replicas ...*Node) {
	primary.t.Helper()
	testkit.NoError(primary.t, Compare(primary, replicas...))
}

// Compare waits until the replicas have reached the offset of the primary, and returns the
// first difference in their data. No client may be writing.
func Compare(primary *Node, replicas ...*Node) error {
	primary.t.Helper()
	primary.awaitExpiry()
	want := primary.facts()
	for _, r := range replicas {
		r.await("the offset of the primary", func() bool { return r.position() == primary.position() })
		for i, got := range r.facts() {
			if got != want[i] {
				return fmt.Errorf("the data differs at %s\nport %s: %s\nport %s: %s", r.position(), primary.Port, want[i], r.Port, got)
			}
		}
	}
	return nil
}

// awaitExpiry waits until the short-lived keys of a Load are gone. The data then stands still.
func (n *Node) awaitExpiry() {
	for _, db := range databases {
		n.Do("SELECT", db)
		n.await("expiry", func() bool { return n.Do("EXISTS", "brief:a", "brief:b").Int() == 0 })
	}
	n.Do("SELECT", "0")
}

// facts describes the data. DEBUG DIGEST alone would miss functions, expiry times and
// consumer groups, and would not tell which key differs.
func (n *Node) facts() []string {
	var facts []string
	for _, db := range databases {
		questions := [][]string{{"SELECT", db}}
		for i := range keysPerType {
			suffix := ":" + strconv.Itoa(i)
			for _, kind := range keyTypes {
				questions = append(questions, []string{"DEBUG", "DIGEST-VALUE", kind + suffix}, []string{"PEXPIRETIME", kind + suffix})
			}
			questions = append(questions, []string{"XPENDING", "stream" + suffix, "group"})
		}
		for i, answer := range n.client.Pipeline(questions...) {
			facts = append(facts, fmt.Sprintf("database %s: %s: %q", db, questions[i], answer.Raw))
		}
	}
	n.Do("SELECT", "0")
	var libraries []string
	for _, library := range n.Do("FUNCTION", "LIST", "WITHCODE").Elems {
		code, _ := library.Get("library_code")
		libraries = append(libraries, code.Text)
	}
	slices.Sort(libraries)
	return append(facts, "functions: "+strings.Join(libraries, "\n"), "digest: "+n.Digest())
}

// Digest returns DEBUG DIGEST.
func (n *Node) Digest() string {
	n.t.Helper()
	return n.Do("DEBUG", "DIGEST").Text
}
