package keys

import (
	"errors"
	"testing"

	"sigrun/internal/telemetry/prefixes"
)

// partOf returns a node's count of the given number of 10-byte user:N keys, plus one key of 1,000 bytes.
func partOf(users int, progress float64) *part {
	tree := prefixes.NewTree(":")
	for range users {
		tree.Add([]byte("user:1"), 10, 0, false)
	}
	tree.Add([]byte("huge"), 1000, 0, true)
	return &part{Result: prefixes.Result{Rows: tree.Rows(), Progress: progress, Complete: progress == 1}}
}

func TestMergeEstimatesOnlyFromManyKeys(t *testing.T) {
	tree := (&count{parts: []*part{partOf(30, 1), partOf(50, 0.25)}}).merge()
	const users = 30 + 4*50
	if root := tree.Root; root.Keys != users+2 || root.Memory != 10*users+2000 || root.NoTTL != users {
		t.Errorf("root = %+v, want Keys %d, Memory %d, NoTTL %d", root, users+2, 10*users+2000, users)
	}
	if tree.Complete || tree.Progress != 0.625 || len(tree.Root.Children) != 2 {
		t.Errorf("got %+v, want an incomplete tree with Progress 0.625 and 2 children", tree)
	}
}

func TestMergeNamesTheNodesThatItLacks(t *testing.T) {
	failed := partOf(50, 0.5)
	failed.err = errors.New("down")
	tree := (&count{parts: []*part{partOf(30, 1), failed}}).merge()
	if tree.Root.Keys != 31 || len(tree.Missing) != 1 {
		t.Errorf("got %+v, want 31 keys and 1 missing node", tree)
	}
}
