// Package quorumtool is the subcommands of "sigrun quorum" that work on the folder of a member that is not running.
package quorumtool

import (
	"errors"
	"fmt"
	"io"
	"path/filepath"
	"slices"

	"sigrun/internal/quorum/folder"
	"sigrun/internal/quorum/member"
	"sigrun/internal/quorum/wal"
	"sigrun/internal/sys/vfs"
)

// Usage is the help text. It takes the name of the program.
const Usage = `Usage: %[1]s check DIR
       %[1]s export DIR FILE
       %[1]s move DIR OLD=NEW...
       %[1]s reset DIR [SETTING]... [--user NAME]... [--force]

These commands work on the files of a stopped member. DIR is the member's dir, its quorum directory,
or a subdirectory such as quorum/damaged.

  check   verifies the files, and shows the members, log position, and shared settings and users
  export  writes the data to a new RDB file
  move    changes members' addresses, which are written as in quorum-members
  reset   discards shared settings and users, so that the config and ACL files apply again.
          Use --force on a member that was down when they were set.

Run the same move or reset on every member. Only members with the same changes work together.

Exit status: 0 success, 1 a file is damaged or the export lacks writes, 2 failure or wrong usage.
`

// The exit statuses.
const (
	statusOK = iota
	statusDamaged
	statusFailed
)

// tool is one run of a subcommand.
type tool struct {
	fs  vfs.FS
	out io.Writer
}

// subcommand gets an open folder, and the arguments after it. complete is false if some of the data are damaged.
type subcommand func(t tool, f *folder.Folder, args []string) (complete bool, err error)

var subcommands = map[string]subcommand{
	"check": tool.check, "export": tool.export, "move": tool.move, "reset": tool.reset,
}

var errUsage = errors.New("wrong arguments")

// Has reports whether a word is one of the subcommands.
func Has(word string) bool { return subcommands[word] != nil }

// Run runs the subcommand args[0], for which Has is true, and returns the exit status.
func Run(name string, args []string, fsys vfs.FS, stdout, stderr io.Writer) int {
	if slices.Contains(args, "-h") || slices.Contains(args, "--help") {
		fmt.Fprintf(stdout, Usage, name)
		return statusOK
	}
	complete, err := tool{fsys, stdout}.run(subcommands[args[0]], args[1:])
	switch {
	case errors.Is(err, errUsage):
		fmt.Fprintf(stderr, "%[1]s %[2]s: %[3]v\nTry '%[1]s %[2]s --help'.\n", name, args[0], err)
		return statusFailed
	case err != nil:
		fmt.Fprintf(stderr, "%s %s: %v\n", name, args[0], err)
		return statusFailed
	case !complete:
		return statusDamaged
	}
	return statusOK
}

func (t tool) run(do subcommand, args []string) (complete bool, err error) {
	if len(args) == 0 {
		return false, errUsage
	}
	f, err := t.open(args[0])
	if err != nil {
		return false, err
	}
	defer f.Close()
	return do(t, f, args[1:])
}

// open opens the quorum folder at path, which may also be the member's data directory that contains it.
func (t tool) open(path string) (*folder.Folder, error) {
	if inner := filepath.Join(path, member.DirName); vfs.Exists(t.fs, inner) {
		path = inner
	}
	if _, err := t.fs.List(path); err != nil {
		return nil, err
	}
	f, err := folder.Open(t.fs, path)
	if errors.Is(err, vfs.ErrLocked) {
		return nil, fmt.Errorf("%s is in use; stop its member first", path)
	}
	if others := folder.Within(t.fs, path); errors.Is(err, wal.ErrNoLog) && len(others) > 0 {
		return nil, fmt.Errorf("%w; try one of %q", err, others)
	}
	return f, err
}

func (t tool) say(format string, args ...any) { fmt.Fprintf(t.out, format+"\n", args...) }
