package restore

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"sigrun/internal/tools/backup/archive"
	"sigrun/internal/tools/shared/settings"
)

// SetupChoice says whether a backup's users and settings are restored. By default, only a new quorum group gets them.
// Any other target has its own, and the source may have revoked a password since.
type SetupChoice string

// The values of --users-and-settings.
const (
	WithSetup    SetupChoice = "yes"
	WithoutSetup SetupChoice = "no"
	OnlySetup    SetupChoice = "only"
)

const setupLeftOut = "The backup's users and settings are left out, so the server keeps its own. To restore them " +
	"into the running server, pass --target and --users-and-settings=only."

// planSetup notes in each target which users and settings it is to get. It fails if a target would let in more clients
// than the source did.
func (r *run) planSetup(ctx context.Context) error {
	record, isAsked := r.source.Setup, r.Setup == WithSetup || r.Setup == OnlySetup
	if record == nil && isAsked {
		return errors.New("the backup has no users and settings; take backups with --users-and-settings")
	}
	if record == nil || r.Setup == WithoutSetup {
		return nil
	}
	info := r.targets[0].Info
	hasSameID := func(p *archive.Part) bool { return p.End.ID == info["master_replid"] }
	isInUse := !r.isWhole() || slices.ContainsFunc(r.source.Parts, hasSameID)
	copies := isAsked || !isInUse && !r.Replace && info.InGroup()
	if !copies {
		r.Out.Say(setupLeftOut)
	}
	for _, t := range r.targets {
		if !copies && isInUse {
			break
		}
		differences, err := r.compareSetup(ctx, t)
		if err != nil {
			return err
		}
		for _, d := range differences {
			isLasting := copies && d.Copyable() && settings.Save(ctx, nil, []settings.Difference{d}) == nil
			if d.Risk == settings.Access && !isLasting {
				return fmt.Errorf("%s would protect the data less than the backup's source did. %s\nChange that, or "+
					"pass --users-and-settings=no, or =yes for a target that has a config file.", t.Addr, d.Text)
			}
		}
		t.getsSetup = copies
	}
	return nil
}

func (r *run) compareSetup(ctx context.Context, t *target) ([]settings.Difference, error) {
	defer t.Close() // the server might close an idle connection
	now, err := settings.Read(ctx, t.Conn)
	if err != nil {
		return nil, err
	}
	then, err := now.With(*r.source.Setup)
	if err != nil {
		return nil, err
	}
	keys := r.Keys
	if r.source.Selected != nil && keys.IsAll() { // the keys of the other slots are in use
		keys.Match = []string{"*"}
	}
	return settings.Compare(then, now, settings.Options{Keys: keys}), nil
}

// copySetup gives a target the users and settings, and names each change. The tool's own login stays valid.
func (r *run) copySetup(ctx context.Context, t *target) error {
	differences, err := r.compareSetup(ctx, t) // the shards of a cluster of groups share theirs
	if err != nil {
		return err
	}
	var copies []settings.Difference
	for _, d := range differences {
		if d.Copyable() {
			r.Out.Say("%s gets the backup's %s. %s", t.Addr, d.Name, d.Text)
			copies = append(copies, d)
		} else {
			r.Out.Warn("%s keeps its own %s. %s", t.Addr, d.Name, d.Text)
		}
	}
	if r.DryRun {
		return nil
	}
	result, err := settings.Copy(ctx, t.Conn, copies)
	for _, d := range result.Refused {
		err = errors.Join(err, errors.New(d.Text))
	}
	if result.Unsaved != nil {
		r.Out.Warn("add the users and settings to the files of %s, which cannot save them: %v", t.Addr, result.Unsaved)
	}
	return err
}
