package bigbuf

import (
	"fmt"
	"os"
	"strings"
	"testing"

	"sigrun/internal/sys/vfs"
)

func TestArenasNeedNoHugeTrial(t *testing.T) {
	if !knownUnlimited(vfs.OS("")) || !hasHighAddresses() {
		t.Skip("addresses may be limited here")
	}
	if !freeAddresses() {
		t.Error("the arenas get no addresses")
	}
	status, err := os.ReadFile("/proc/self/status")
	if err != nil {
		t.Fatal(err)
	}
	_, rest, _ := strings.Cut(string(status), "VmPeak:")
	var kilobytes int64
	if _, err := fmt.Sscan(rest, &kilobytes); err != nil {
		t.Skip("the system does not report the peak")
	}
	if kilobytes<<10 >= allArenas {
		t.Errorf("the process has mapped %d GiB at once", kilobytes>>20)
	}
}

func TestOvercommitMustBeKnown(t *testing.T) {
	fs := vfs.NewMem()
	if knownUnlimited(fs) {
		t.Error("an unknown mode counts as unlimited")
	}
	if err := fs.MkdirAll("/proc/sys/vm", 0o755); err != nil {
		t.Fatal(err)
	}
	if err := vfs.WriteFileAtomic(fs, "/proc/sys/vm/overcommit_memory", []byte("2\n"), 0o644); err != nil {
		t.Fatal(err)
	}
	if knownUnlimited(fs) {
		t.Error("the strict mode counts as unlimited")
	}
}
