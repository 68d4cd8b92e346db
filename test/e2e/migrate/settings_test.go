package migrate

import (
	"os"
	"strings"
	"testing"

	"sigrun/internal/testkit"
	"sigrun/internal/tools/migrate"
	"sigrun/test/harness"
)

// settings returns all that the tool may change.
func settings(s *harness.Node) (text string) {
	const names = `masteruser masterauth tls-replication replica-announce-ip replica-announce-port
		notify-keyspace-events min-replicas-to-write min-replicas-max-lag`
	for name := range strings.FieldsSeq(names) {
		text += s.Try("CONFIG", "GET", name).String()
	}
	return text
}

func requireSettings(t *testing.T, s *harness.Node, want string) {
	t.Helper()
	if got := settings(s); got != want {
		t.Fatalf("the settings are\n%s\nand were\n%s", got, want)
	}
}

// withLogins returns a migration in which each server has a user with a password of its own.
func withLogins(t *testing.T, from, to *harness.Node) *migration {
	do(t, from, "ACL SETUSER old on >old-password ~* &* +@all")
	do(t, to, "ACL SETUSER new on >new-password ~* &* +@all")
	m := between(t, from, to)
	m.Source.User, m.Source.Password = "old", "old-password"
	m.Target.User, m.Target.Password = "new", "new-password"
	return m
}

// reconnects requires that a replica can log in to its primary again.
func reconnects(t *testing.T, replica, primary *harness.Node) {
	t.Helper()
	do(t, replica, "CLIENT KILL TYPE master")
	want := do(t, primary, "INCR reconnections").Text
	harness.Await(t, "the write", func() bool { return replica.Try("GET", "reconnections").Text == want })
}

func TestSettingsAreRestored(t *testing.T) {
	t.Parallel()
	from := peer(t, "masterauth of-the-old-group")
	to := sigrun(t, "masterauth of-the-new-group", "replica-announce-ip new.example")
	fromBefore, toBefore := settings(from), settings(to)
	m := withLogins(t, from, to)
	confirm := m.Confirm

	m.Confirm = func() <-chan bool {
		answer := make(chan bool)
		close(answer)
		return answer
	}
	m.fails(t, "not confirmed")
	requireSettings(t, to, toBefore)

	m.Confirm = nil
	m.succeeds(t)
	reconnects(t, to, from)

	m.Confirm = confirm
	m.succeeds(t)
	requireSettings(t, to, toBefore)
	contains(t, settings(from), "new-password")

	m.Source, m.Target = m.Target, m.Source
	m.succeeds(t)
	requireSettings(t, from, fromBefore)
	notes, err := os.ReadDir(m.StateDir)
	testkit.NoError(t, err)
	if len(notes) != 2 {
		t.Errorf("want notes on the cutover and on the replica, got %v", notes)
	}
}

func TestLaterChangesOfTheUserStay(t *testing.T) {
	t.Parallel()
	from, to := peer(t), sigrun(t)
	m := withLogins(t, from, to)
	m.onAsk = func() { do(t, to, "CONFIG SET masterauth rotated") }
	m.succeeds(t)
	contains(t, settings(to), "rotated")
}

func TestSourcePasswordGoesWithoutNotes(t *testing.T) {
	t.Parallel()
	from, to := peer(t), sigrun(t)
	m := withLogins(t, from, to)
	first := m.Options
	first.Confirm, first.StateDir = nil, ""
	testkit.NoError(t, migrate.Run(t.Context(), first))
	m.succeeds(t)
	contains(t, settings(to), `"new"`, "new-password")
}

func TestSecondRunCopiesAgain(t *testing.T) {
	t.Parallel()
	targets := map[string]func(*testing.T, ...string) *harness.Node{"sigrun": sigrun, "valkey": valkey}
	for name, startTarget := range targets {
		t.Run(name, func(t *testing.T) {
			from, to := peer(t), startTarget(t, "replica-read-only no")
			do(t, from, "SET k right")
			m := between(t, from, to)
			m.onEvent = func(text string) {
				if strings.Contains(text, "has the data") {
					do(t, to, "SET k wrong")
				}
			}
			m.fails(t, "the value differs")

			m.onEvent = func(string) {}
			m.fails(t, "needs --replace")
			contains(t, to.Try("GET", "k").Text, "wrong")

			if name == "sigrun" {
				m.Replace = true
			} else {
				do(t, to, "CONFIG SET replica-read-only yes")
			}
			m.succeeds(t)
			inCharge(t, to)
			contains(t, to.Try("GET", "k").Text, "right")
		})
	}
}
