package restore

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"sigrun/internal/storage/value"
	"sigrun/internal/tools/shared/dataset"
	"sigrun/internal/tools/shared/definitions"
	"sigrun/internal/tools/shared/remote"
)

// Types names what a restore leaves out: replies of TYPE, "functions" and "search". Case does not matter.
type Types []string

// The --skip-types names for data other than keys.
const (
	functionsType = "functions"
	searchType    = "search" // indexes and dictionaries
)

// Add adds the names in a comma-separated list. It fails for an unknown name.
func (types *Types) Add(list string) error {
	known := append(Types{functionsType, searchType}, value.TypeNames()...)
	for name := range strings.SplitSeq(list, ",") {
		if !known.has(name) {
			return fmt.Errorf("there is no type %q; the types are %s", name, strings.Join(known, ", "))
		}
		*types = append(*types, name)
	}
	return nil
}

func (types Types) has(name string) bool {
	return slices.ContainsFunc(types, func(listed string) bool { return strings.EqualFold(listed, name) })
}

// remove deletes all data of these types from the scratch server, and counts those keys.
func (s *scratch) remove(ctx context.Context, types Types) error {
	if len(types) == 0 {
		return nil
	}
	if types.has(functionsType) {
		if _, err := s.Do(ctx, "FUNCTION", "FLUSH"); err != nil {
			return err
		}
	}
	if types.has(searchType) {
		set, err := (&definitions.Reader{Conn: s.Conn}).Read(ctx)
		if err != nil {
			return err
		}
		if err := set.Drop(ctx, s.Conn); err != nil {
			return err
		}
	}
	return dataset.Scan(ctx, s.Conn, nil, 0, func(_ int, keys []string) error {
		kinds, err := s.DoAll(ctx, remote.ForKeys("TYPE", keys)...)
		if err != nil {
			return err
		}
		var unwanted []string
		for i, kind := range kinds {
			if types.has(kind.Text) {
				unwanted = append(unwanted, keys[i])
			}
		}
		s.skipped += int64(len(unwanted))
		return s.deleteKeys(ctx, unwanted)
	})
}
