package container

import (
	"fmt"
	"os"
	"strconv"
	"strings"
	"testing"

	"sigrun/internal/testkit"
	"sigrun/test/harness"
)

const noVersion2 = "needs cgroup v2, which `make test-all PARTS=cgroup2` has"

// needCgroups reports the test as not run unless this machine can hold a server to a limit.
func needCgroups(t *testing.T) {
	t.Helper()
	testkit.SkipUnderRace(t, "its shadow memory fits in no container")
	if err := harness.CheckCgroups(); err != nil {
		testkit.NotRun(t, err)
	}
}

// needVersion2 skips a test of what version 1 does not have.
func needVersion2(t *testing.T) {
	t.Helper()
	needCgroups(t)
	if !harness.NewCgroup(t, 256*mb).IsV2() {
		t.Skip(noVersion2)
	}
}

// cgroupOf returns the cgroup of a process, in version 2.
func cgroupOf(t testing.TB, pid int) harness.Cgroup {
	text, err := os.ReadFile(fmt.Sprintf("/proc/%d/cgroup", pid))
	testkit.NoError(t, err)
	return harness.CgroupMount + harness.Cgroup(strings.TrimPrefix(strings.TrimSpace(string(text)), "0::"))
}

// atoi returns 0 for anything but a number.
func atoi(text string) int {
	n, _ := strconv.Atoi(text)
	return n
}
