package definitions

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"strconv"

	"sigrun/internal/module/search/schema"
	"sigrun/internal/tools/shared/remote"
)

// Try returns the target's first refusal of an object, or nil. It creates each one there under an unused name, and
// drops it again. A target above its maxmemory shows only whether it allows the commands.
func (set *Set) Try(ctx context.Context, target *remote.Conn, unusedName string) error {
	for _, name := range slices.Sorted(maps.Keys(set.Objects)) {
		if err := set.Objects[name].standIn(unusedName).try(ctx, target); err != nil {
			return fmt.Errorf("%q cannot be copied: %w", name, err)
		}
	}
	return nil
}

// standIn returns an object like o that has another name, and covers no keys.
func (o Object) standIn(name string) Object {
	if o.schema == nil {
		return dictionary(name, []string{"word"})
	}
	s := *o.schema
	s.Name = name
	s.Prefixes = []string{name}
	s.Aliases = nil
	for i := range o.schema.Aliases {
		s.Aliases = append(s.Aliases, name+strconv.Itoa(i))
	}
	return index(o.db, &s)
}

func (o Object) try(ctx context.Context, target *remote.Conn) error {
	if err := target.Select(ctx, o.db); err != nil {
		return err
	}
	_, err := target.DoAll(ctx, o.create...)
	_, dropErr := target.DoAll(context.WithoutCancel(ctx), o.drop...) // also if only a part was created
	if remote.Refused(err, "OOM") {
		return nil
	}
	return cmp.Or(err, dropErr)
}

// Drop removes the objects from the Sigrun that has them. It keeps all documents.
func (set *Set) Drop(ctx context.Context, server *remote.Conn) error {
	for _, o := range set.Objects {
		commands := o.drop
		if o.schema != nil && o.schema.Has(schema.Temporary) {
			commands = []remote.Command{{"FT.DROPINDEX", o.schema.Name, "_FORCEKEEPDOCS"}}
		}
		if err := server.Select(ctx, o.db); err != nil {
			return err
		}
		if _, err := server.DoAll(ctx, commands...); err != nil {
			return err
		}
	}
	return nil
}
