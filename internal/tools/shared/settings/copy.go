package settings

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"sigrun/internal/tools/shared/remote"
)

// Result says what [Copy] has done.
type Result struct {
	Copied  []Difference // those that a new comparison no longer finds
	Refused []Difference // the others; each Text says why
	Unsaved error        // why the target loses what was copied when it restarts, or nil
}

// Copy removes differences from the target, checks that they are gone, and saves the changes in the target's files.
// All differences must come from one call of [Compare]. Copying them again does no harm.
//
// An error means that the connection failed. Some of the differences may have been copied then.
func Copy(ctx context.Context, target *remote.Conn, differences []Difference) (result Result, err error) {
	if len(differences) == 0 {
		return result, nil
	}
	refusals := make([]error, len(differences))
	for i, d := range differences {
		refusals[i] = run(ctx, target, d.commands)
		if refusals[i] != nil && !remote.Refused(refusals[i]) {
			return result, refusals[i]
		}
	}

	now, err := Read(ctx, target)
	if err != nil {
		return result, err
	}
	remaining := Compare(differences[0].from.source, now, differences[0].from.Options)
	for i, d := range differences {
		switch {
		case refusals[i] != nil:
			d.Text += fmt.Sprintf(" The copy failed (%v).", refusals[i])
		case !d.Copyable():
		case slices.ContainsFunc(remaining, func(other Difference) bool { return other.Name == d.Name }):
			d.Text += " The target accepted the copy, but still shows a difference."
		default:
			result.Copied = append(result.Copied, d)
			continue
		}
		result.Refused = append(result.Refused, d)
	}
	result.Unsaved = Save(ctx, target, result.Copied)
	return result, nil
}

// run runs commands one by one, because each may rely on the one before.
func run(ctx context.Context, target *remote.Conn, commands []remote.Command) error {
	for _, command := range commands {
		if _, err := target.Do(ctx, command...); err != nil {
			return err
		}
	}
	return nil
}

// Save has the target write the files that copies of the differences belong in. Before [Copy], that shows whether it
// can. With a nil target, Save only returns the obstacles that are known without trying.
func Save(ctx context.Context, target *remote.Conn, differences []Difference) error {
	var commands []remote.Command
	for _, d := range differences {
		command := remote.Command{"CONFIG", "REWRITE"}
		switch s := d.from.target; {
		case !d.Copyable() || s.InGroup(): // a group has the changes in its log
			continue
		case d.commands[0][0] == "ACL" && s.settings["aclfile"].value != "":
			command = remote.Command{"ACL", "SAVE"}
		case s.info["config_file"] == "":
			return errors.New("it runs without a config file")
		case d.from.InMigration:
			return errors.New("its config file would keep the temporary settings of a migration")
		}
		if target != nil && !slices.ContainsFunc(commands, func(c remote.Command) bool { return c[0] == command[0] }) {
			commands = append(commands, command)
		}
	}
	return run(ctx, target, commands)
}
