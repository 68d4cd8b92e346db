package definitions

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	"sigrun/internal/tools/shared/remote"
)

// Comparison is the definitions of two servers.
type Comparison struct {
	// Differences says by name how objects differ.
	Differences map[string]string
	// Gaps says by name what could not be compared or copied.
	Gaps map[string]string

	source, target *Set
	move           *Move
}

// Compare reads the definitions of both servers. It leaves out the objects whose names are ignored.
func Compare(ctx context.Context, source, target *Reader, ignored func(name string) bool) (*Comparison, error) {
	return (*Move)(nil).Compare(ctx, source, target, ignored)
}

// Compare is the function Compare for the indexes that move.
func (m *Move) Compare(ctx context.Context, source, target *Reader, ignored func(string) bool) (*Comparison, error) {
	c := &Comparison{Differences: map[string]string{}, Gaps: map[string]string{}, move: m}
	if err := c.read(ctx, source, target, (*Reader).Read); err != nil {
		return nil, err
	}

	// A server that seems to have fewer objects may have dictionaries that only a thorough read shows.
	thorough := source.Thorough && target.Thorough
	if !thorough && len(c.source.Objects) != len(c.target.Objects) {
		source.Thorough, target.Thorough = true, true
		return m.Compare(ctx, source, target, ignored)
	}

	// An outline compares only with an outline.
	if reason := c.Gaps[Details]; reason != "" {
		if err := c.read(ctx, source, target, (*Reader).outline); err != nil {
			return nil, err
		}
		c.Gaps[Details] = reason
	}
	if c.Gaps[All] != "" {
		return c, nil
	}

	for _, set := range []*Set{c.source, c.target} {
		for name := range set.Objects {
			if c.Gaps[name] != "" || ignored(name) {
				continue
			}
			if how := c.difference(name); how != "" {
				c.Differences[name] = how
			}
		}
	}
	return c, nil
}

type readFunc func(*Reader, context.Context) (*Set, error)

func (c *Comparison) read(ctx context.Context, source, target *Reader, read readFunc) (err error) {
	if c.source, err = read(source, ctx); err != nil {
		return err
	}
	if c.target, err = read(target, ctx); err != nil {
		return err
	}
	c.source, c.target = c.move.Source(c.source), c.move.Target(c.target)
	maps.Copy(c.Gaps, c.target.Gaps)
	maps.Copy(c.Gaps, c.source.Gaps)
	return nil
}

// difference says how an object differs between the servers, or returns "".
func (c *Comparison) difference(name string) string {
	ours, onSource := c.source.Objects[name]
	theirs, onTarget := c.target.Objects[name]
	switch {
	case !onTarget:
		return "missing on the target"
	case !onSource:
		return "only on the target"
	}

	var parts []string
	for _, part := range slices.Sorted(maps.Keys(ours.parts)) {
		if ours.parts[part] != theirs.parts[part] {
			parts = append(parts, part)
		}
	}
	if parts == nil {
		return ""
	}
	return "the " + strings.Join(parts, " and ") + " differ"
}

// IndexDiffers reports whether any of the differences is about an index, and not a dictionary.
func (c *Comparison) IndexDiffers() bool {
	for name := range c.Differences {
		if c.source.Objects[name].schema != nil || c.target.Objects[name].schema != nil {
			return true
		}
	}
	return false
}

// Copy removes the differences, and returns how many objects it has changed. What the target
// refuses becomes a gap. Dropping a temporary index deletes its documents.
func (c *Comparison) Copy(ctx context.Context, target *remote.Conn) (changed int, err error) {
	names := slices.Sorted(maps.Keys(c.Differences))
	for _, name := range names { // drop all before creating any, because an alias may have moved
		old := c.target.Objects[name]
		if err := c.run(ctx, target, name, old.db, old.drop); err != nil {
			return 0, err
		}
	}

	for _, name := range names {
		wanted := c.source.Objects[name]
		if err := c.run(ctx, target, name, wanted.db, wanted.create); err != nil {
			return 0, err
		}
		if c.Gaps[name] == "" {
			changed++
		}
	}
	return changed, nil
}

// run sends the commands that drop or create the named object. A refusal becomes that object's gap.
func (c *Comparison) run(ctx context.Context, target *remote.Conn, name string, db int, steps []remote.Command) error {
	err := target.Select(ctx, db)
	if err == nil {
		_, err = target.DoAll(ctx, steps...)
	}
	if remote.Refused(err) {
		c.Gaps[name] = fmt.Sprintf("%q cannot be copied: %v.", name, err)
		return nil
	}
	return err
}
