//go:build qemu

package arm

import (
	"os/exec"
	"path/filepath"
	"testing"

	"sigrun/internal/testkit"
	"sigrun/test/harness"
	"sigrun/test/harness/workload"
)

// buildForArm returns the kind of server that runs under QEMU.
func buildForArm(t *testing.T) harness.Kind {
	if output, err := exec.Command("./build").CombinedOutput(); err != nil {
		t.Fatalf("%v\n%s", err, output)
	}
	program, err := filepath.Abs("sigrun")
	testkit.NoError(t, err)
	kind := harness.Sigrun
	kind.Command = func(testing.TB) []string { return []string{program, "server"} }
	return kind
}

// TestArmReplica sends a snapshot and a stream of writes to Arm, and from there on to this machine's architecture.
func TestArmReplica(t *testing.T) {
	arm := buildForArm(t)
	f := harness.StartFleet(t, harness.Sigrun)
	load := workload.New(t)
	load.Write(f.Primary)
	load.WriteLarge(f.Primary)

	replica := f.AddReplica(arm)
	if !replica.Shows("INFO server", "aarch64") {
		t.Fatalf("the replica runs on %s, want aarch64", replica.Field("os"))
	}
	last := harness.StartMember(t, harness.Sigrun)
	last.ReplicaOf(replica.Port)
	last.AwaitLink()

	for range 10 {
		load.Write(f.Primary)
	}
	workload.Converge(f.Primary, replica, last)
}
