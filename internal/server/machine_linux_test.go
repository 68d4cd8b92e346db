package server

import (
	"testing"

	"golang.org/x/sys/unix"

	"sigrun/internal/testkit"
)

func TestResidentSizeAfterALackOfDescriptors(t *testing.T) {
	var limit unix.Rlimit
	testkit.NoError(t, unix.Getrlimit(unix.RLIMIT_NOFILE, &limit))
	testkit.NoError(t, unix.Setrlimit(unix.RLIMIT_NOFILE, &unix.Rlimit{Max: limit.Max}))
	statm.Lock()
	statm.isOpen = false // as in a new process
	statm.Unlock()

	during, _ := residentBytes()
	testkit.NoError(t, unix.Setrlimit(unix.RLIMIT_NOFILE, &limit))
	if after, _ := residentBytes(); during != 0 || after == 0 {
		t.Errorf("RSS = %d without descriptors and %d afterwards, want 0 and more", during, after)
	}
}
