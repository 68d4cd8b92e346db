package quorum

import (
	"net/http"
	"strings"
	"testing"

	"sigrun/internal/testkit"
	"sigrun/test/harness"
)

func TestWrongSecretAtRunTimeShowsAtOnce(t *testing.T) {
	testkit.Slow(t)
	t.Parallel()
	k := harness.Sigrun
	g := harness.StartGroup(t, k, k, k.With("quorum-timeout 1000", "metrics-port "+harness.FreePort(t)))
	leader, odd := g.Members[0], g.Members[2]
	odd.Do("CONFIG", "SET", "quorum-secret", "another-"+harness.GroupSecret)
	for _, m := range []*harness.Member{leader, odd} {
		m.AwaitReply("INFO quorum", "Give all members the same quorum-secret")
	}
	if status, reason := fetch(odd.Node, "/readyz"); status != http.StatusServiceUnavailable {
		t.Errorf("/readyz with the wrong secret = %d %s, want 503", status, reason)
	}
	odd.Do("CONFIG", "SET", "quorum-secret", harness.GroupSecret)
	g.Settle()
}

// With a source address that its machine does not have, a member keeps its links, but can open no new connection.
func TestFollowerThatCannotRelaySaysSo(t *testing.T) {
	testkit.Slow(t)
	t.Parallel()
	k := harness.Sigrun.With("quorum-timeout 1000")
	g := harness.StartGroup(t, k, k, k.With("metrics-port "+harness.FreePort(t)))
	odd := g.Members[2]
	isReady := func() bool {
		status, _ := fetch(odd.Node, "/readyz")
		return status == http.StatusOK
	}
	odd.Await("readiness", isReady)
	odd.Do("CONFIG", "SET", "bind-source-addr", "192.0.2.1")
	odd.Await("the truth", func() bool {
		_, _ = odd.Public.Dial().TryDo("FAILOVER") // succeeds only if a stall has made odd the leader
		info := odd.Info("quorum")
		return info["quorum_state"] != "ok" && info["quorum_problem"] != "" && !isReady()
	})
	t.Log(odd.Info("quorum")["quorum_problem"])

	odd.Do("CONFIG", "SET", "bind-source-addr", "")
	odd.Await("readiness", isReady)
	g.Settle()
}

func TestSecretIsRotatedWithoutAnElection(t *testing.T) {
	testkit.Slow(t)
	g := startThree(t)
	leader, term := g.Leader(), g.Leader().Field("quorum_term")
	const old, fresh = harness.GroupSecret, "another-" + harness.GroupSecret
	for _, secrets := range []string{old + " " + fresh, fresh + " " + old, fresh} {
		for _, m := range g.Members {
			m.Do("CONFIG", "SET", "quorum-secret", secrets)
			for _, through := range g.Followers() { // each new pipe makes a handshake
				through.Public.Dial().MustDo("INCR", "n")
			}
		}
	}
	g.Settle()
	g.Converge()
	leader.AwaitField("quorum_term", term)
}

// The authority of the members' certificates has signed those of the clients too.
func TestCertificateIsNotEnoughWhereThereIsASecret(t *testing.T) {
	testkit.Slow(t)
	t.Parallel()
	files := harness.IssueTLSFiles(t, testkit.NewAuthority(t, testkit.Cert{Name: "ca"}), "db.example")
	k := harness.Sigrun.With(files.Settings()...).With("tls-cluster yes", "tls-expected-peer-name db.example")
	withoutSecret := k.With(`quorum-secret ""`)
	g := harness.StartGroup(t, withoutSecret, withoutSecret)
	g.Members[1].Public.Do("SET", "k", "v")
	g.Members[0].Expect("-ERR CONFIG SET failed", "CONFIG", "SET", "tls-expected-peer-name", "")

	g = harness.PlanGroup(t, k, withoutSecret)
	for _, m := range g.Members {
		m.Start()
	}
	g.Members[0].Await("a refusal", func() bool {
		return strings.Contains(g.Members[0].Info("quorum")["quorum_problem"], "is refused")
	})
}
