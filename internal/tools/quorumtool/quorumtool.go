// Package quorumtool is "sigrun quorum status", and the subcommands that work on the folder of a stopped member.
package quorumtool

import (
	"cmp"
	"errors"
	"fmt"
	"math"
	"path/filepath"

	"github.com/spf13/cobra"

	"sigrun/internal/quorum/folder"
	"sigrun/internal/quorum/member"
	"sigrun/internal/quorum/wal"
	"sigrun/internal/sys/vfs"
	"sigrun/internal/tools/shared/cmdline"
	"sigrun/internal/tools/shared/report"
)

const dirHelp = `

The member must be stopped. DIR is its dir, its quorum directory, or a subdirectory such as quorum/damaged.`

const editHelp = dirHelp + `
Run the same command on every member. Only members with the same changes work together.`

// errDamaged ends a command that has done its work, and has said which data are damaged.
var errDamaged = cmdline.Exit(1, nil)

// tool is one run of a subcommand.
type tool struct {
	fs  vfs.FS
	out report.Printer
}

// subcommand gets an open folder, and the operands after it.
type subcommand func(t tool, f *folder.Folder, args []string) error

// Commands returns the subcommands of "quorum" that work on a folder.
func Commands(env *cmdline.Env, fsys vfs.FS) []*cobra.Command {
	command := func(do subcommand, help cmdline.Help) *cobra.Command {
		help.Statuses = cmp.Or(help.Statuses, "0 success, 2 failure or wrong usage")
		return env.Command(help, func(args []string) error {
			if err := (tool{fsys, env.Out}).run(do, args); err != nil {
				return cmdline.Exit(2, err)
			}
			return nil
		})
	}
	var o resetOptions
	reset := command(o.reset, cmdline.Help{
		Use: "reset DIR [SETTING]... [OPTION]...", Short: "discard a stopped member's shared settings and users",
		Long:     "Discards shared settings and users, so that the config and ACL files apply again." + editHelp,
		Examples: "sigrun quorum reset /var/lib/sigrun requirepass --user admin",
		Args:     cmdline.Operands(1, math.MaxInt, "DIR, and settings or --user"),
	})
	reset.Flags().StringArrayVar(&o.users, "user", nil, "discard the user `NAME`; may be repeated")
	reset.Flags().BoolVar(&o.force, "force", false, "for a member that was down when they were set")
	return []*cobra.Command{
		command(tool.check, cmdline.Help{
			Use: "check DIR", Short: "verify the files of a stopped member",
			Long:     "Verifies the files, and shows the members, log position, shared settings and users." + dirHelp,
			Examples: "sigrun quorum check /var/lib/sigrun",
			Statuses: "0 success, 1 a file is damaged, 2 failure or wrong usage",
			Args:     cmdline.Operands(1, 1, "DIR"),
		}),
		command(tool.export, cmdline.Help{
			Use: "export DIR FILE", Short: "write a stopped member's data to an RDB file",
			Long:     "Writes the data of a member to a new RDB file." + dirHelp,
			Examples: "sigrun quorum export /var/lib/sigrun rescued.rdb",
			Statuses: "0 success, 1 a file is damaged or the export lacks writes, 2 failure or wrong usage",
			Args:     cmdline.Operands(2, 2, "DIR and FILE"),
		}),
		command(tool.move, cmdline.Help{
			Use: "move DIR OLD=NEW...", Short: "change the addresses in a stopped member's files",
			Long:     "Changes the addresses of members, which are written as in quorum-members." + editHelp,
			Examples: "sigrun quorum move /var/lib/sigrun 10.0.0.1:6379=10.1.0.1:6379",
			Args:     cmdline.Operands(2, math.MaxInt, "DIR and OLD=NEW"),
		}),
		reset,
	}
}

func (t tool) run(do subcommand, args []string) error {
	f, err := t.open(args[0])
	if err != nil {
		return err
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
