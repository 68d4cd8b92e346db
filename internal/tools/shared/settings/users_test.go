package settings

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"sigrun/internal/testkit"
	"sigrun/test/harness"
)

// sampleUsers has rules that every peer accepts. Semicolons separate the arguments.
var sampleUsers = map[string]string{
	"reader":    "on;>one;>two;~app:*;%R~shared:*;&news;+@read;-hgetall;+config|get;+select|1",
	"careful":   "on;nopass;~*;&*;+@all;-@dangerous;+info",
	"nowrites":  "on;nopass;~*;+@all;-@write",
	"nonblock":  "on;nopass;~*;+@all;-@blocking;-client|kill",
	"slow":      "off;~*;+@slow;-@admin",
	"selectors": `on;>three;~a);+get;(~b) ~app:* +set);("~q\"x" +get);(&* +publish)`,
}

// dryRuns returns whether the server lets a user run each of its commands. The commands get a key that the users'
// patterns allow.
func dryRuns(n *harness.Node, user string) map[string]bool {
	var names []string
	var requests [][]string
	var visit func(descriptions []testkit.Reply)
	visit = func(descriptions []testkit.Reply) {
		for _, d := range descriptions {
			if subcommands := d.Elems[subcommandsIndex].Elems; len(subcommands) > 0 {
				visit(subcommands)
				continue
			}
			name, arity := strings.ToLower(d.Elems[0].Text), int(d.Elems[1].Int())
			words := strings.Split(name, "|")
			words = append(words, slices.Repeat([]string{"app:1"}, max(arity, -arity, len(words))-len(words))...)
			names = append(names, name)
			requests = append(requests, append([]string{"ACL", "DRYRUN", user}, words...))
		}
	}
	visit(n.Run("COMMAND").Elems)

	allowed := map[string]bool{}
	for i, reply := range n.Client().Pipeline(requests...) {
		allowed[names[i]] = !strings.Contains(reply.Text, "to run the")
	}
	return allowed
}

func TestCopiedUsersMayRunTheSameCommands(t *testing.T) {
	eachDirection(t, func(t *testing.T, from, to harness.Kind) {
		source, target := from.Start(t), to.Start(t)
		for name, rules := range sampleUsers {
			source.Do(append([]string{"ACL", "SETUSER", name}, strings.Split(rules, ";")...)...)
		}
		target.Run("ACL SETUSER reader on >old ~* +@all")
		target.Run("CONFIG SET acl-pubsub-default allchannels")

		differences := slices.DeleteFunc(compare(source, target), func(d Difference) bool { return d.Kind != User })
		result := copyTo(target, differences)
		expectNames(t, result.Copied,
			"user careful, user nonblock, user nowrites, user reader, user selectors, user slow")
		if text := fmt.Sprintf("%+v", result); strings.Contains(text, "#") {
			t.Fatalf("a hash is in %s", text)
		}

		for name := range sampleUsers {
			onTarget := dryRuns(target, name)
			for command, want := range dryRuns(source, name) {
				if got, shared := onTarget[command]; shared && got != want {
					t.Errorf("may %s run %s? %v on the source, %v on the target", name, command, want, got)
				}
			}
		}
		for line, want := range map[string]bool{
			"reader SELECT 1": true, "reader SELECT 2": false, "reader GET shared:1": true, "reader GET other": false,
			"selectors SET b) 1": true, `selectors GET q"x`: true, "selectors SET a) 1": false,
			"selectors PUBLISH any 1": true, "nowrites PUBLISH any 1": false,
			"careful FT.DROPINDEX i": false, "nowrites HSETEX h FIELDS 1 f v": false,
		} {
			if got := target.Ask("ACL DRYRUN " + line).IsOK(); got != want {
				t.Errorf("%s: allowed is %v", line, got)
			}
		}
		target.Expect("-WRONGPASS", "AUTH", "reader", "old")
		target.Expect("+OK", "AUTH", "reader", "two")
	})
}

func TestSameRulesInOtherWords(t *testing.T) {
	source, target := harness.Redis70.OrSigrun().Start(t), harness.Sigrun.Start(t)
	source.Run("ACL SETUSER app on >a >b ~x ~y +@all -@dangerous (~p +get) (~q +set)")
	target.Run("ACL SETUSER app on >b >a ~y ~x +@all -keys -@dangerous (~q +set) (~p +del +get -del)")
	expectNames(t, withoutVersions(compare(source, target)), "")

	target.Run("ACL SETUSER app +keys")
	expectText(t, compare(source, target), `User "app" differs on the target: permissions.`)
}

func TestRulesThatTheTargetLacks(t *testing.T) {
	source, target := harness.Sigrun.Start(t), harness.Redis70.Start(t)
	source.Run("ACL SETUSER newer on nopass ~* +@json +hexpire +get -client|setinfo")
	source.Run("ACL SETUSER confined on nopass ~* +@all db=1")

	result := copyTo(target, withoutVersions(compare(source, target)))
	expectNames(t, result.Copied, "user newer")
	expectText(t, result.Refused, "db=1")
	if target.Shows("ACL USERS", "confined") {
		t.Fatal("a user has lost its limit to one database")
	}
}

func TestToolIsNotLockedOut(t *testing.T) {
	for _, test := range []struct{ source, password, want string }{
		{">theirs", "ours", "user default"},
		{">theirs", "", "user default!"},
		{"nopass", "ours", "user default!"},
		{">theirs -@admin", "ours", "user default!"},
		{">theirs off", "ours", "user default!"},
	} {
		t.Run(test.source+" to "+test.password, func(t *testing.T) {
			source, kind := harness.Sigrun.Start(t), harness.Sigrun
			source.Run("ACL SETUSER admin on >admin ~* &* +@all")
			source.Run("AUTH admin admin")
			source.Run("ACL SETUSER default %s", test.source)
			source.Kind.Login = []string{"admin", "admin"}
			if test.password != "" {
				kind = kind.With("requirepass " + test.password)
				kind.Login = []string{"default", test.password}
			}
			target := kind.Start(t)

			differences := compare(source, target)
			expectNames(t, differences, "user admin, "+test.want)
			copyTo(target, differences)
			remaining := compare(source, target) // logs in again
			if differences[1].Copyable() {
				expectNames(t, remaining, "")
				target.Run("AUTH theirs")
			}
		})
	}
}

func TestReplicasAreNotLockedOut(t *testing.T) {
	source, target := harness.Sigrun.Start(t), harness.Sigrun.Start(t, "repl-diskless-sync-delay 0")
	harness.Sigrun.Start(t).ReplicaOf(target.Port)
	target.AwaitReplicas(1)
	for _, n := range []*harness.Node{source, target} {
		n.Run("ACL SETUSER admin on >admin ~* &* +@all")
		n.Kind.Login = []string{"admin", "admin"}
	}
	source.Run("CONFIG SET timeout 1000 requirepass theirs")

	result := copyTo(target, compare(source, target))
	expectText(t, result.Refused, "would lock out the target's replicas")
}

func TestUsersSurviveARestart(t *testing.T) {
	eachDirection(t, func(t *testing.T, from, to harness.Kind) {
		file := filepath.Join(t.TempDir(), "users.acl")
		testkit.NoError(t, os.WriteFile(file, nil, 0o600))
		source := from.Start(t)
		source.Run("ACL SETUSER app on >secret ~app:* +@read (~log +set)")

		for _, target := range []*harness.Node{to.Start(t, "aclfile "+testkit.Quote(file)), to.StartWithFile(t, "")} {
			testkit.NoError(t, copyTo(target, withoutVersions(compare(source, target))).Unsaved)
			target.Kill()
			target.Restart()
			expectNames(t, withoutVersions(compare(source, target)), "")
		}
	})
}

// withRoles returns what a server with roles would show, although the node may have none.
func withRoles(n *harness.Node) *Server {
	s := read(n)
	testkit.NoError(n.T(), s.parseAccounts([]string{
		"role readers ~app:* resetchannels -@all +get",
		"role writers ~log resetchannels -@all +set",
		"user default on nopass ~* &* +@all",
		"user app on nopass resetchannels -@all +ping role=readers,writers",
	}))
	return s
}

func TestUserKeepsThePermissionsOfRoles(t *testing.T) {
	for _, kind := range []harness.Kind{harness.Sigrun, harness.Valkey} {
		t.Run(kind.Name, func(t *testing.T) {
			target := kind.Start(t)
			result := copyTo(target, Compare(withRoles(target), read(target), Options{}))
			expectNames(t, result.Refused, "")
			target.Expect("+OK", "ACL", "DRYRUN", "app", "SET", "log", "1")
			target.Expect("$", "ACL", "DRYRUN", "app", "SET", "app:1", "1")
		})
	}
}

func TestRolesComeBeforeUsers(t *testing.T) {
	node := harness.Sigrun.Start(t)
	target := read(node)
	target.commands.add("acl|setrole")

	differences := Compare(withRoles(node), target, Options{})
	expectNames(t, differences, "role readers, role writers, user app")
	expectText(t, differences[2].commands, "+set] [ACL SETUSER app reset on nopass role=readers,writers ")
}
