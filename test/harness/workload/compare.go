package workload

import (
	"fmt"
	"slices"
	"strconv"
	"strings"

	"sigrun/internal/testkit"
	"sigrun/test/harness"
)

// Converge ends the test unless Compare finds all servers equal.
func Converge(primary *harness.Node, replicas ...*harness.Node) {
	primary.T().Helper()
	testkit.NoError(primary.T(), Compare(primary, replicas...))
}

// Compare waits until the replicas have reached the offset of the primary, and returns the first difference in their
// data. No client may be writing.
func Compare(primary *harness.Node, replicas ...*harness.Node) error {
	primary.T().Helper()
	awaitExpiry(primary)
	want := facts(primary)
	for _, replica := range replicas {
		replica.AwaitOffsetOf(primary)
		for i, got := range facts(replica) {
			if got != want[i] {
				return fmt.Errorf("the data differs in %s\nport %s: %q\nport %s: %q",
					got.question, primary.Port, want[i].answer, replica.Port, got.answer)
			}
		}
	}
	return nil
}

// awaitExpiry waits until the short-lived keys of a Load are gone. The data then stands still.
func awaitExpiry(n *harness.Node) {
	for _, db := range databases {
		n.Do("SELECT", db)
		n.Await("expiry", func() bool { return n.Do("EXISTS", "brief:a", "brief:b").Int() == 0 })
	}
	n.Do("SELECT", "0")
}

// fact is one thing that a server says about its data.
type fact struct{ question, answer string }

// facts describes the data. DEBUG DIGEST alone would miss functions, expiry times and consumer groups, and would not
// tell which key differs.
func facts(n *harness.Node) []fact {
	var all []fact
	for _, db := range databases {
		questions := append([][]string{{"SELECT", db}}, questionsAboutKeys()...)
		for i, answer := range n.Client().Pipeline(questions...) {
			all = append(all, fact{"database " + db + ": " + strings.Join(questions[i], " "), string(answer.Raw)})
		}
	}
	n.Do("SELECT", "0")

	var libraries []string
	for _, library := range n.Do("FUNCTION", "LIST", "WITHCODE").Elems {
		code, _ := library.Get("library_code")
		libraries = append(libraries, code.Text)
	}
	slices.Sort(libraries)
	return append(all, fact{"the functions", strings.Join(libraries, "\n")}, fact{"the digest", n.Digest()})
}

func questionsAboutKeys() [][]string {
	var questions [][]string
	for i := range keysPerType {
		suffix := ":" + strconv.Itoa(i)
		for _, kind := range keyTypes {
			key := kind + suffix
			questions = append(questions, []string{"DEBUG", "DIGEST-VALUE", key}, []string{"PEXPIRETIME", key})
		}
		questions = append(questions, []string{"XPENDING", "stream" + suffix, "group"})
	}
	return questions
}
