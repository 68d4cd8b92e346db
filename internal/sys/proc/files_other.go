//go:build !unix

package proc

// RaiseFileLimit has nothing to raise: the system sets no limit of open files.
func RaiseFileLimit(want uint64) (got uint64, err error) { return want, nil }
