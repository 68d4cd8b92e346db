package compat

import (
	"context"
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"sigrun/internal/testkit"
)

// aclFile is what the file of users is called, in each server's own folder.
const aclFile = "users.acl"

// startWithUsers starts both servers with a file of users that holds text.
func startWithUsers(t *testing.T, text string) (d *duo, files [2]string) {
	t.Helper()
	d = &duo{t: t, pair: &pair{}}
	servers := [2]*testkit.Server{}
	for i, start := range []func(testing.TB, ...string) *testkit.Server{testkit.StartPeer, testkit.StartSigrun} {
		files[i] = filepath.Join(t.TempDir(), aclFile)
		testkit.NoError(t, os.WriteFile(files[i], []byte(text), 0o600))
		servers[i] = start(t, "--aclfile", files[i])
		d.clients[i] = servers[i].Dial(t)
	}
	d.peer, d.ours = newSide(t, servers[0]), newSide(t, servers[1])
	return d, files
}

// sameBut is same when the names of the files are put aside.
func (d *duo) sameBut(files [2]string, args ...string) {
	d.t.Helper()
	peer, ours := d.both(args...)
	a, b := strings.ReplaceAll(peer.String(), files[0], aclFile), strings.ReplaceAll(ours.String(), files[1], aclFile)
	if a != b {
		d.t.Errorf("%s\nvalkey: %s\nsigrun: %s", testkit.ShowArgs(args), a, b)
	}
}

// aclFiles are files of users: right ones, and wrong ones of every kind.
var aclFiles = []string{
	"",
	"\n\n",
	"user default on nopass ~* &* +@all\nuser alice on >x ~a* +@read (+set ~b*)\nuser bob off\n",
	"user default on nopass ~* &* +@all\nuser alice on #" + hashOfX + " %R~a &c db=0,1 -@all +get\n",
	"user default on nopass ~* &* +@all\nuser zoe\nuser al on\n",
	"\r\n  user default on nopass ~* &* +@all  \r\n\tuser alice on\t\r\n",
	"user default on nopass ~* &* +@all\nuser alice  on   +get\n",
	"junk\n",
	"user\n",
	"user \n",
	"user alice on\nuser alice off\n",
	"user al\tice on\n",
	"user alice junk\n",
	"user alice junk more junk\n",
	"user alice +nope\n",
	"user alice +nope -@nope junk +get|\n",
	"user alice #abc\nuser bob +nope\nuser carl <none\njunk\n",
	"user alice ~* ~a\n",
	"user alice &* &a\n",
	"user alice (+get ~a\n",
	"user alice (+get ~a) (junk)\n",
	"user alice (+get +nope)\n",
	"user alice +config|get|x +get|\n",
	"user alice db=x\nuser bob db=-1\nuser carl db=99\n",
	"user default off\n",
	"USER alice on\n",
	"user alice \"on\"\n",
}

// ACL LOAD reads the file of users as the real server does: what is wrong with one is
// told in the same words, and then nothing changes. ACL SAVE writes the same file.
func TestACLFile(t *testing.T) {
	t.Parallel()
	d, files := startWithUsers(t, "user keeper on nopass ~* &* +@all\nuser default on nopass ~* &* +@all\n")
	for i := range d.clients { // the default user changes
		d.clients[i].MustDo("AUTH", "keeper", "x")
	}
	for _, text := range aclFiles {
		for i := range files {
			testkit.NoError(t, os.WriteFile(files[i], []byte("user keeper on nopass ~* &* +@all\n"+text), 0o600))
		}
		d.sameBut(files, "ACL", "LOAD")
		d.sameBut(files, "ACL", "LIST")
		d.sameBut(files, "ACL", "SAVE")
		d.sameBut(files, "ACL", "LOAD")
		peer, ours := readFile(t, files[0]), readFile(t, files[1])
		if peer != ours {
			t.Errorf("%q is saved as %q, by valkey as %q", text, ours, peer)
		}
	}
	for i := range files {
		testkit.NoError(t, os.Remove(files[i]))
	}
	d.sameBut(files, "ACL", "LOAD")
	d.sameBut(files, "ACL", "SETUSER", "new", "on")
	d.sameBut(files, "ACL", "SAVE")
	d.sameBut(files, "CONFIG", "GET", "aclfile")
	if peer, ours := readFile(t, files[0]), readFile(t, files[1]); peer != ours {
		t.Errorf("saved as %q, by valkey as %q", ours, peer)
	}
}

func readFile(t *testing.T, path string) string {
	t.Helper()
	b, err := os.ReadFile(path)
	testkit.NoError(t, err)
	return string(b)
}

// A server does not start with a file of users that is wrong, nor with users in both
// places, and says why as the real one does.
func TestACLFileAtStart(t *testing.T) {
	t.Parallel()
	both := [2]string{testkit.PeerBinary(t), testkit.SigrunBinary(t)}
	for _, c := range []struct {
		name, file string
		config     []string // lines
	}{
		{"wrong file", "user alice junk\nuser bob +nope\n", nil},
		{"no file", "-", nil},
		{"both", "user alice on\n", []string{"user bob on"}},
		{"wrong line", "", []string{"user bob on junk"}},
		{"unknown command", "", []string{"user bob on +nope"}},
		{"open selector", "", []string{"user bob on (+get ~a"}},
		{"no name", "", []string{"user"}},
		{"name with a blank", "", []string{`user "b b" on`}},
	} {
		var said [2]string
		for i, binary := range both {
			said[i] = refusal(t, binary, i == 1, c.file, c.config)
		}
		if said[0] != said[1] {
			t.Errorf("%s\nvalkey: %s\nsigrun: %s", c.name, said[0], said[1])
		}
	}
}

// refusal is the last thing that a server says that does not start: what is behind
// its time.
func refusal(t *testing.T, binary string, ours bool, file string, lines []string) string {
	t.Helper()
	dir := t.TempDir()
	lines = append([]string{"port 0", "save ''"}, lines...)
	if file != "" {
		lines = append(lines, "aclfile "+aclFile)
	}
	if file != "" && file != "-" {
		testkit.NoError(t, os.WriteFile(filepath.Join(dir, aclFile), []byte(file), 0o600))
	}
	testkit.NoError(t, os.WriteFile(filepath.Join(dir, "c.conf"), []byte(strings.Join(lines, "\n")+"\n"), 0o600))
	args := []string{"c.conf"}
	if ours {
		args = slices.Insert(args, 0, "server")
	}
	out, code := runIn(t, dir, binary, args...)
	if code == 0 {
		t.Fatalf("%q: the server started, want a refusal", lines)
	}
	out = strings.TrimSpace(out)
	if _, why, found := strings.Cut(out, "*** FATAL CONFIG FILE ERROR"); found {
		return why[strings.Index(why, "\n"):]
	}
	last := out[strings.LastIndexByte(out, '\n')+1:]
	if at := strings.Index(last, " # "); at >= 0 {
		return last[at:]
	}
	return last
}

// runIn runs a program in a folder until it ends, for which it has a while.
func runIn(t *testing.T, dir, binary string, args ...string) (out string, code int) {
	t.Helper()
	ctx, cancel := context.WithTimeout(context.Background(), replyTimeout)
	defer cancel()
	cmd := exec.CommandContext(ctx, binary, args...)
	cmd.Dir = dir
	b, err := cmd.CombinedOutput()
	var exit *exec.ExitError
	if err != nil && !errors.As(err, &exit) {
		t.Fatal(err)
	}
	return string(b), cmd.ProcessState.ExitCode()
}
