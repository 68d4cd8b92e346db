package sentinelcmd

import (
	"bufio"
	"bytes"
	"slices"
	"strings"
	"testing"

	"sigrun/internal/base/rng"
	"sigrun/internal/net/resp"
	"sigrun/internal/repl/wire"
	"sigrun/internal/sentinel"
	"sigrun/internal/sentinel/conf"
	"sigrun/internal/testkit"
)

// test/e2e/sentinel compares the replies of a whole Sentinel with Valkey's. These tests cover what the commands do to
// the node, and what Valkey does not have.

// newNode returns a Sentinel that knows the primary "main", but has not reached it.
func newNode() *sentinel.Node {
	group := conf.Group{
		Name:    "main",
		Primary: wire.Addr{Host: "10.0.0.1", Port: 6379},
		Policy:  conf.NewPolicy(conf.DefaultPeriods(), 2),
	}
	file := conf.File{Settings: conf.DefaultSettings(), ID: "myself-0", Groups: []conf.Group{group}}
	return sentinel.New(file, sentinel.Options{Random: rng.New(1)}, sentinel.Moment{})
}

// run runs a handler that replies at once.
func run(t *testing.T, n *sentinel.Node, h handler, args string) (testkit.Reply, error) {
	t.Helper()
	var w resp.Writer
	if err := h(call{w: &w, args: strings.Fields(args), node: n}); err != nil {
		return testkit.Reply{}, err
	}
	reply, err := testkit.ReadReply(bufio.NewReader(bytes.NewReader(w.Buf)))
	testkit.NoError(t, err)
	return reply, nil
}

func expectError(t *testing.T, what string, err error, want string) {
	t.Helper()
	if err == nil || !strings.Contains(err.Error(), want) {
		t.Errorf("%s: got %v, want %q", what, err, want)
	}
}

func TestFailoverPassesItsModeOn(t *testing.T) {
	for args, want := range map[string]string{
		"main":             "NOGOODSLAVE",
		"main Force":       "NOGOODSLAVE",
		"main coordinated": "NOGOODPRIMARY",
		"main gently":      "Unknown failover option",
		"main force force": "wrong number of arguments",
		"other":            "No such master",
	} {
		_, err := run(t, newNode(), named(failover), args)
		expectError(t, args, err, want)
	}
}

func TestSimulateFailureReplacesTheCrashPoints(t *testing.T) {
	n := newNode()
	for args, want := range map[string]sentinel.CrashPoints{
		"crash-after-election":                       sentinel.AfterElection,
		"CRASH-AFTER-PROMOTION":                      sentinel.AfterPromotion,
		"crash-after-promotion crash-after-election": sentinel.AfterElection | sentinel.AfterPromotion,
		"help": 0,
	} {
		*n.CrashPoints() = sentinel.AfterElection | sentinel.AfterPromotion
		if _, err := run(t, n, simulateFailure, args); err != nil || *n.CrashPoints() != want {
			t.Errorf("%s: crash points = %d, %v, want %d", args, *n.CrashPoints(), err, want)
		}
	}
}

func TestDebugChangesPeriods(t *testing.T) {
	n := newNode()
	_, err := run(t, n, debug, "ping-period 250 TILT-PERIOD 9")
	testkit.NoError(t, err)
	if p := n.Periods(); p.Ping != 250 || p.Tilt != 9 {
		t.Errorf("periods = %+v, want Ping 250 and Tilt 9", p)
	}
	shown, _ := run(t, n, debug, "")
	if ping, _ := shown.Get("PING-PERIOD"); ping.Text != "250" {
		t.Errorf("SENTINEL DEBUG = %s, want PING-PERIOD 250", shown)
	}

	_, err = run(t, n, debug, "ping-period 0")
	expectError(t, "a period of 0", err, "Invalid argument '0'")
	_, err = run(t, n, debug, "ping-period")
	expectError(t, "no value", err, "Unknown option or number of arguments")
}

func TestOwnOptionsMustBeNamed(t *testing.T) {
	settings := conf.DefaultSettings()
	show := func(c call) error {
		c.showOptions(settings.Options(), c.args...)
		return nil
	}
	for patterns, want := range map[string]string{
		"*-hostnames resolve-*": "resolve-hostnames no announce-hostnames no",
		"durable-*":             "",
		"Durable-Votes":         "durable-votes yes",
	} {
		if got, _ := run(t, nil, show, patterns); !slices.Equal(got.Texts(), strings.Fields(want)) {
			t.Errorf("%s: got %q, want %q", patterns, got.Texts(), want)
		}
	}
}

func TestEventsDoNotShowPasswords(t *testing.T) {
	var policy conf.Policy
	shown, err := setOne(&policy, strings.Fields("auth-pass secret quorum 3"), true)
	if err != nil || policy.Password != "secret" || policy.Quorum != 0 {
		t.Errorf("policy = %+v, %v, want only the password set", policy, err)
	}
	if !slices.Equal(shown, []string{"auth-pass", "******"}) {
		t.Errorf("the event shows %q, want auth-pass ******", shown)
	}
}

func TestClientsCannotChooseScripts(t *testing.T) {
	var policy conf.Policy
	args := []string{"notification-script", "/no/such/program"}
	_, err := setOne(&policy, args, true)
	expectError(t, "with deny-scripts-reconfig", err, "denied for security reasons")
	_, err = setOne(&policy, args, false)
	expectError(t, "without it", err, "non existing or non executable")
	if policy.NotificationScript != "" {
		t.Errorf("NotificationScript = %q, want it unset", policy.NotificationScript)
	}
}
