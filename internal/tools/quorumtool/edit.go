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
)

func (t tool) move(f *folder.Folder, args []string) (complete bool, err error) {
	moves, err := parseMoves(args)
	if err == nil {
		err = t.checkOwner(f)
	}
	if err == nil {
		err = f.Move(moves)
	}
	switch {
	case errors.Is(err, folder.ErrDone):
		t.say("%s has these addresses already.", f.Path)
	case err != nil:
		return false, err
	default:
		t.say("Changed the addresses in %s. Do the same on every other member, and correct quorum-members.", f.Path)
	}
	return true, nil
}

func parseMoves(args []string) (map[quorum.Addr]quorum.Addr, error) {
	moves := map[quorum.Addr]quorum.Addr{}
	for _, arg := range args {
		before, after, ok := strings.Cut(arg, "=")
		if !ok {
			return nil, fmt.Errorf("%w: %q is not of the form OLD=NEW", errUsage, arg)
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
	if len(moves) == 0 {
		return nil, errUsage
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

// resetOptions are the arguments of reset.
type resetOptions struct {
	settings, users []string
	force           bool
}

func parseReset(args []string) (o resetOptions, err error) {
	for ; len(args) > 0; args = args[1:] {
		id, isSetting := config.Lookup(args[0])
		switch {
		case args[0] == "--force":
			o.force = true
		case args[0] == "--user" && len(args) > 1:
			args = args[1:]
			o.users = append(o.users, args[0])
		case id == config.RequirePass: // a group shares the password as a part of this user
			o.users = append(o.users, acl.DefaultName)
		case isSetting:
			o.settings = append(o.settings, id.Name())
		default:
			return o, fmt.Errorf("%w: %q is not a setting", errUsage, args[0])
		}
	}
	if len(o.settings)+len(o.users) == 0 {
		return o, errUsage
	}
	return o, nil
}

func (t tool) reset(f *folder.Folder, args []string) (complete bool, err error) {
	o, err := parseReset(args)
	if err == nil {
		err = t.checkOwner(f)
	}
	if err == nil {
		err = f.Reset(o.settings, o.users, o.force)
	}
	if errors.Is(err, folder.ErrNotShared) {
		return false, fmt.Errorf("%w. It may have been reset already. Only if this member was down when it was "+
			"set, add --force", err)
	}
	if err != nil {
		return false, err
	}
	t.say("Reset in %s. Do the same on every other member, and check what their config files say.", f.Path)
	return true, nil
}
