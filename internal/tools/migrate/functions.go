package migrate

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"

	"sigrun/internal/tools/shared/remote"
	"sigrun/internal/tools/shared/verify"
)

// libraries has the code of function libraries by name.
type libraries = map[string]string

// withLibraries calls use with the libraries of both servers. A refusal becomes a gap.
func withLibraries(
	ctx context.Context, source, target *remote.Conn, gaps verify.Gaps, use func(wanted, present libraries) error,
) error {
	wanted, sourceErr := source.Libraries(ctx)
	present, targetErr := target.Libraries(ctx)
	err := cmp.Or(sourceErr, targetErr)
	if err == nil {
		err = use(wanted, present)
	}
	if remote.Refused(err) && !remote.MayBeFailover(err) {
		gaps.AddFunctions(err)
		return nil
	}
	return err
}

// copyFunctions replaces the target's function libraries if they differ.
func copyFunctions(ctx context.Context, source, target *remote.Conn, gaps verify.Gaps) error {
	return withLibraries(ctx, source, target, gaps, func(wanted, present libraries) error {
		if maps.Equal(wanted, present) {
			return nil
		}
		commands := []remote.Command{{"FUNCTION", "FLUSH"}} // so that none stays which the source lacks
		for _, name := range slices.Sorted(maps.Keys(wanted)) {
			commands = append(commands, remote.Command{"FUNCTION", "LOAD", wanted[name]})
		}
		_, err := target.DoAll(ctx, commands...)
		return err
	})
}

// findMissingFunctions adds a gap for the libraries that a shared target lacks. All its databases have the same
// functions, so loading one could take or replace a name that another application uses.
func findMissingFunctions(ctx context.Context, source, target *remote.Conn, gaps verify.Gaps) error {
	return withLibraries(ctx, source, target, gaps, func(wanted, present libraries) error {
		isPresent := func(name string) bool { return present[name] == wanted[name] }
		if missing := slices.DeleteFunc(slices.Sorted(maps.Keys(wanted)), isPresent); len(missing) > 0 {
			gaps[verify.FunctionsGap] = fmt.Sprintf("The target lacks the function libraries %q, or has other code "+
				"under those names. All its databases share them, so load them yourself.", missing)
		}
		return nil
	})
}
