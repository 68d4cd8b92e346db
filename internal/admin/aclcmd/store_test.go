package aclcmd

import (
	"crypto/sha256"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"

	"sigrun/internal/acl"
	"sigrun/internal/command/catalog"
	"sigrun/internal/config"
	"sigrun/internal/sys/logs"
	"sigrun/internal/sys/vfs"
	"sigrun/internal/testkit"
)

const (
	configPath = "/server.conf"
	usersPath  = "/users.acl"
	withFile   = "aclfile users.acl\n"
)

// newDisk returns a file system with a config file and an ACL file.
func newDisk(t *testing.T, settings, users string) vfs.FS {
	fsys := vfs.NewMem()
	testkit.NoError(t, vfs.WriteFileAtomic(fsys, configPath, []byte(settings), 0o644))
	testkit.NoError(t, vfs.WriteFileAtomic(fsys, usersPath, []byte(users), 0o640))
	return fsys
}

func newStore(t *testing.T, fsys vfs.FS) *Store {
	t.Helper()
	cfg, err := config.Load([]string{configPath}, config.Options{FS: config.Files(fsys), WorkDir: "/"})
	testkit.NoError(t, err)
	return NewStore(catalog.Specs(), cfg, fsys, func(logs.Level, string, ...any) {})
}

func startStore(t *testing.T, fsys vfs.FS) *Store {
	t.Helper()
	st := newStore(t, fsys)
	testkit.NoError(t, st.Start())
	return st
}

func expectUsers(t *testing.T, st *Store, want ...string) {
	t.Helper()
	if got := st.Users.Names(); !slices.Equal(got, want) {
		t.Errorf("the users are %q, want %q", got, want)
	}
}

func TestStartRefuses(t *testing.T) {
	for _, c := range []struct{ settings, users, want string }{
		{withFile + "user ann on\n", "", "but not both"},
		{"user ann on +nonsense\n", "", "Critical error while loading ACLs"},
		{withFile, "user ann on\nuser bea nonsense\n", "users.acl:2"},
		{"aclfile missing.acl\n", "", "opening file 'missing.acl'"},
	} {
		err := newStore(t, newDisk(t, c.settings, c.users)).Start()
		if err == nil || !strings.Contains(err.Error(), c.want) {
			t.Errorf("Start with %q and users %q = %v, want error %q", c.settings, c.users, err, c.want)
		}
	}
}

func TestRewrite(t *testing.T) {
	fsys := newDisk(t, "user ann on \"~it's\" +get\n", "")
	st := startStore(t, fsys)
	testkit.NoError(t, st.Users.Define([]string{"bea", "off"}))
	st.CopyForRewrite()
	want := st.Users.Lines()
	testkit.NoError(t, st.Users.Define([]string{"late", "on"}))
	testkit.NoError(t, st.config.Rewrite())

	restarted := startStore(t, fsys)
	expectUsers(t, restarted, "ann", "bea", "default")
	if got := restarted.Users.Lines(); !slices.Equal(got, want) {
		t.Errorf("after a restart the rules are %q, want %q", got, want)
	}
}

// A server with users in both the config file and the ACL file would refuse to restart.
func TestRewriteLeavesOutTheUsersOfTheFile(t *testing.T) {
	fsys := newDisk(t, withFile, "user ann on\n")
	testkit.NoError(t, startStore(t, fsys).config.Rewrite())
	expectUsers(t, startStore(t, fsys), "ann", "default")
}

func TestSave(t *testing.T) {
	disk := newDisk(t, withFile, "user ann on\n")
	var fault vfs.Fault
	st := startStore(t, vfs.NewFaulty(disk, func(op vfs.Op) vfs.Fault {
		if op.Kind == vfs.OpWrite {
			return fault
		}
		return vfs.Fault{}
	}))
	testkit.NoError(t, st.Users.Define([]string{"bea", "on"}))

	fault = vfs.Fault{Err: errors.New("the disk is full"), Short: 5}
	if st.writeFile() == nil {
		t.Error("SAVE hides a failed write")
	}
	expectUsers(t, startStore(t, disk), "ann", "default")

	fault = vfs.Fault{}
	testkit.NoError(t, st.writeFile())
	expectUsers(t, startStore(t, disk), "ann", "bea", "default")
	if perm := vfs.Perm(disk, usersPath); perm != 0o640 {
		t.Errorf("file mode after SAVE = %o, want 640", perm)
	}

	testkit.NoError(t, disk.Remove(usersPath))
	testkit.NoError(t, st.writeFile())
	if perm := vfs.Perm(disk, usersPath); perm != 0o600 {
		t.Errorf("mode of a new file = %o, want 600", perm)
	}
}

func TestDefaultUserFollowsRequirePass(t *testing.T) {
	st := startStore(t, newDisk(t, "requirepass first\n", ""))
	expectPassword := func(password string) {
		t.Helper()
		hash := fmt.Sprintf("%x", sha256.Sum256([]byte(password)))
		if got := st.Users.Get(acl.DefaultName).Passwords(); !slices.Equal(got, []string{hash}) {
			t.Errorf("the hashes are %q, want that of %q", got, password)
		}
	}
	expectPassword("first")

	local := config.Caller{Local: true}
	testkit.NoError(t, st.config.Set([]config.Pair{{Name: "requirepass", Value: "second"}}, local))
	expectPassword("second")

	// A CONFIG SET that fails halfway must bring back the user's password, not the setting's.
	edit, err := st.Users.Edit(acl.DefaultName, []string{"resetpass", ">own"})
	testkit.NoError(t, err)
	st.Users.Commit(edit)
	st.config.OnApply(func() error { return errors.New("refused") }, config.MaxClients)
	pairs := []config.Pair{{Name: "requirepass", Value: "third"}, {Name: "maxclients", Value: "5"}}
	if st.config.Set(pairs, local) == nil {
		t.Fatal("CONFIG SET did not fail")
	}
	expectPassword("own")
}
