package settings

import (
	"context"
	"fmt"
	"slices"

	"sigrun/internal/tools/shared/remote"
)

// Result says what [Copy] has done.
type Result struct {
	Copied  []Difference // those that a new comparison no longer finds
	Refused []Difference // the others; each Text says why
	Saved   bool         // the target keeps all that was copied when it restarts
	Notes   []string     // sentences on what is left for the user to do
}

// Copy removes differences from the target, checks that they are gone, and saves the changes in the target's files.
// All differences must come from one call of [Compare]. Copying them again does no harm.
//
// An error means that the connection failed. Some of the differences may have been copied then.
func Copy(ctx context.Context, target *remote.Conn, differences []Difference) (Result, error) {
	var result Result
	var accepted []Difference
	for _, d := range differences {
		switch err := d.apply(ctx, target); {
		case remote.Refused(err):
			result.refuse(d, fmt.Sprintf(" The copy failed (%v).", err))
		case err != nil:
			return result, err
		case d.Copyable():
			accepted = append(accepted, d)
		default:
			result.refuse(d, "")
		}
	}
	if len(accepted) == 0 {
		result.Saved = true
		return result, nil
	}

	now, err := Read(ctx, target)
	if err != nil {
		return result, err
	}
	remaining := Compare(accepted[0].from.source, now, accepted[0].from.Options)
	for _, d := range accepted {
		if slices.ContainsFunc(remaining, func(other Difference) bool { return other.Name == d.Name }) {
			result.refuse(d, " The target accepted the copy, but still shows a difference.")
		} else {
			result.Copied = append(result.Copied, d)
		}
	}
	if now.hasReplicas() && !now.inCluster() {
		result.Notes = append(result.Notes, "Replicas do not get users and settings from their primary. "+
			"Change those that no Sentinel has named.")
	}
	err = result.save(ctx, target, now, accepted)
	return result, err
}

// apply runs the commands one by one, because each may rely on the one before.
func (d Difference) apply(ctx context.Context, target *remote.Conn) error {
	for _, command := range d.commands {
		if _, err := target.Do(ctx, command...); err != nil {
			return err
		}
	}
	return nil
}

func (r *Result) refuse(d Difference, reason string) {
	d.Text += reason
	r.Refused = append(r.Refused, d)
}

// save has the target write the files that the changes belong in. A group has them in its log already.
func (r *Result) save(ctx context.Context, conn *remote.Conn, target *Server, changes []Difference) error {
	r.Saved = true
	if target.inGroup() {
		return nil
	}
	inACLFile := func(d Difference) bool { return d.Kind == User && target.settings["aclfile"].value != "" }
	if slices.ContainsFunc(changes, inACLFile) {
		if err := r.saveWith(ctx, conn, "ACL", "SAVE"); err != nil {
			return err
		}
	}
	switch {
	case !slices.ContainsFunc(changes, func(d Difference) bool { return !inACLFile(d) }):
		return nil
	case target.inMigration():
		r.unsaved("Run CONFIG REWRITE on it after the cutover")
		return nil
	}
	return r.saveWith(ctx, conn, "CONFIG", "REWRITE")
}

// inMigration reports whether a server may have temporary settings, which must not get into its config file. With a
// saved replicaof, a restart after the cutover would replace the target's data.
func (s *Server) inMigration() bool {
	return s.info.IsReplica() || s.fenced() || s.settings["import-mode"].value == "yes"
}

func (r *Result) saveWith(ctx context.Context, conn *remote.Conn, command ...string) error {
	_, err := conn.Do(ctx, command...)
	if remote.Refused(err) {
		r.unsaved(fmt.Sprintf("Add them to its configuration (%v)", err))
		return nil
	}
	r.Saved = r.Saved && err == nil
	return err
}

func (r *Result) unsaved(advice string) {
	r.Saved = false
	r.Notes = append(r.Notes, "The target loses the changes when it restarts. "+advice+".")
}
