package testkit

import (
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

// HasModule reports whether the tree has the module in the named folder of internal/module. A module can be removed by
// deleting its folder and its line in package builtin, and the other tests must still pass then.
//
// It panics if the folder is missing and is not that of a removable module. Otherwise a typo would skip a test forever.
func HasModule(folder string) bool {
	root, err := FindRoot()
	if err != nil {
		return true // let the test run, and fail for its own reason
	}
	_, err = os.Stat(filepath.Join(root, "internal", "module", folder))
	isRemovable := slices.Contains(slices.Collect(maps.Values(removableModules)), folder)
	if err != nil && !isRemovable {
		panic(fmt.Sprintf("%q is neither a folder of internal/module nor a removable module", folder))
	}
	return err == nil
}

// NeedModule skips a test that sends the commands of a module which has been removed from the tree.
func NeedModule(t testing.TB, folder string) {
	t.Helper()
	if !HasModule(folder) {
		t.Skipf("the tree has no internal/module/%s", folder)
	}
}

// removableModules maps the prefix of a command to the folder of its module, if that may be missing from the tree.
var removableModules = map[string]string{
	"TS": "timeseries", "BF": "bloom", "CF": "bloom", "CMS": "bloom", "TOPK": "bloom", "TDIGEST": "bloom",
}

// HasCommand is [HasModule] for the command that a line begins with. It lets a table of cases skip some of them.
func HasCommand(line string) bool {
	prefix, _, _ := strings.Cut(strings.TrimSpace(line), ".")
	folder, removable := removableModules[strings.ToUpper(prefix)]
	return !removable || HasModule(folder)
}
