package quorumtool

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"sigrun/internal/acl"
	"sigrun/internal/config"
	"sigrun/internal/quorum"
	"sigrun/internal/quorum/folder"
	"sigrun/internal/sys/vfs"
	"sigrun/internal/tools/shared/cmdline"
)

func (t tool) move(f *folder.Folder, args []string) error {
	moves, err := parseMoves(args)
	if err == nil {
		err = t.checkOwner(f)
	}
	if err == nil {
		err = f.Move(moves)
	}
	switch {
	case errors.Is(err, folder.ErrDone):
		t.out.Say("%s has these addresses already.", f.Path)
	case err != nil:
		return err
	default:
		t.out.Say("Changed the addresses in %s. Do the same on every other member, and correct quorum-members.", f.Path)
	}
	return nil
}

func parseMoves(args []string) (map[quorum.Addr]quorum.Addr, error) {
	moves := map[quorum.Addr]quorum.Addr{}
	for _, arg := range args {
		before, after, ok := strings.Cut(arg, "=")
		if !ok {
			return nil, cmdline.Usage("expected addresses in the form OLD=NEW")
		}
		from, err := quorum.ParseAddr(before)
		if err != nil {
			return nil, err
		}
		if _, repeated := moves[from]; repeated {
			return nil, fmt.Errorf("%s is moved twice", from)
		}
		if moves[from], err = quorum.ParseAddr(after); err != nil {
			return nil, err
		}
	}
	return moves, nil
}

// checkOwner keeps root from leaving files that the member cannot read.
func (t tool) checkOwner(f *folder.Folder) error {
	files, err := t.fs.List(f.Path)
	isForeign := func(file vfs.FileInfo) bool { return !file.IsDir() && vfs.BelongsToAnotherUser(file) }
	if slices.ContainsFunc(files, isForeign) {
		return fmt.Errorf("the files in %s belong to another user; run this command as that user", f.Path)
	}
	return err
}

// resetOptions are the options of reset.
type resetOptions struct {
	users []string
	force bool
}

func (o *resetOptions) reset(t tool, f *folder.Folder, names []string) error {
	var settings []string
	for i, name := range names {
		switch id, isSetting := config.Lookup(name); {
		case !isSetting: // it may be the value of requirepass
			return cmdline.Usage("word %d after the directory is not a setting", i+1)
		case id == config.RequirePass: // a group shares the password as a part of this user
			o.users = append(o.users, acl.DefaultName)
		default:
			settings = append(settings, id.Name())
		}
	}
	if len(settings)+len(o.users) == 0 {
		return cmdline.Usage("expected a setting or --user")
	}
	err := t.checkOwner(f)
	if err == nil {
		err = f.Reset(settings, o.users, o.force)
	}
	if errors.Is(err, folder.ErrNotShared) {
		return fmt.Errorf("%w. It may have been reset already. Only if this member was down when it was "+
			"set, add --force", err)
	}
	if err != nil {
		return err
	}
	t.out.Say("Reset in %s. Do the same on every other member, and check what their config files say.", f.Path)
	return nil
}
