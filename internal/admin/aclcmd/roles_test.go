package aclcmd

import (
	"slices"
	"strings"
	"testing"

	"sigrun/internal/sys/vfs"
	"sigrun/internal/testkit"
)

// withRoles has a user before its role, which both kinds of file allow.
const withRoles = "user ann on nopass role=news,all\nrole news &news (&sport)\nrole all ~* +@all\n"

var linesWithRoles = []string{
	"role all ~* resetchannels +@all",
	"role news resetchannels &news -@all (resetchannels &sport -@all)",
	"user ann on nopass resetchannels -@all role=news,all",
	"user default on nopass ~* &* +@all",
}

func expectLines(t *testing.T, st *Store, want ...string) {
	t.Helper()
	if got := st.Users.Lines(); !slices.Equal(got, want) {
		t.Errorf("the rules are %q, want %q", got, want)
	}
}

func TestRolesSurviveASave(t *testing.T) {
	for name, c := range map[string]struct {
		settings, users string
		save            func(*Store) error
	}{
		"config file": {withRoles, "", func(st *Store) error { return st.config.Rewrite() }},
		"ACL file":    {withFile, withRoles, (*Store).writeFile},
	} {
		t.Run(name, func(t *testing.T) {
			fsys := newDisk(t, c.settings, c.users)
			testkit.NoError(t, c.save(startStore(t, fsys)))
			st := startStore(t, fsys)
			expectLines(t, st, linesWithRoles...)
			ann := st.Users.Get("ann")
			if !ann.Readable().All() || !ann.PermitsChannel([]byte("sport"), false) {
				t.Error("the user lacks a permission of its roles")
			}
			if ann.PermitsChannel([]byte("other"), false) {
				t.Error("the user may use a channel that none of its roles has")
			}
		})
	}
}

func TestLoadReplacesRoles(t *testing.T) {
	fsys := newDisk(t, withFile, withRoles)
	st := startStore(t, fsys)
	ann := st.Users.Get("ann")
	testkit.NoError(t, vfs.WriteFileAtomic(fsys, usersPath, []byte("role all ~a\nuser ann role=all\n"), 0o600))
	r, err := st.ReadFile()
	testkit.NoError(t, err)
	st.Users.Replace(r)
	expectLines(t, st,
		"role all ~a resetchannels -@all", "user ann off resetchannels -@all role=all", linesWithRoles[3])
	if ann.Readable().All() || ann.PermitsChannel([]byte("news"), false) {
		t.Error("the user has kept a permission of the old roles")
	}
}

// CONFIG REWRITE cannot change an included file, and a role that is defined twice stops the start.
func TestRewriteOfIncludedRoles(t *testing.T) {
	fsys := newDisk(t, "include "+usersPath+"\n", "role changed +get\nrole gone +get\nrole kept +get\nuser kept on\n")
	st := startStore(t, fsys)
	testkit.NoError(t, st.Users.DefineRole([]string{"changed", "+set"}))
	st.Users.DeleteRole("gone")
	for range 2 {
		testkit.NoError(t, st.config.Rewrite())
		st = startStore(t, fsys)
		expectLines(t, st, "role changed resetchannels -@all +set", "role gone resetchannels -@all",
			"role kept resetchannels -@all +get", linesWithRoles[3], "user kept on resetchannels -@all")
	}
}

func TestStartRefusesWrongRoles(t *testing.T) {
	for _, c := range []struct{ settings, users, want string }{
		{withFile + "role a\n", "", "but not both"},
		{"role a on\n", "", "Critical error"},
		{"user ann role=a\n", "", "Critical error"},
		{withFile, "user ann role=a\n", "users.acl:1: The specified ACL role does not exist"},
		{withFile, "role\n", "requires a role name"},
		{withFile, "role a\nrole a\n", "Duplicate role 'a' found on line 2"},
		{withFile, "role a >secret\n", "users.acl:1: Error in ACL SETROLE modifier '>(redacted)'"},
	} {
		err := newStore(t, newDisk(t, c.settings, c.users)).Start()
		if err == nil || !strings.Contains(err.Error(), c.want) {
			t.Errorf("Start with %q and users %q = %v, want error %q", c.settings, c.users, err, c.want)
		}
	}
}
