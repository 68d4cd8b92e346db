package disks

import (
	"strings"
	"testing"

	"golang.org/x/sys/unix"

	"sigrun/internal/testkit"
)

// TestNotMounted: no request reaches the machine's own disk. The one that is tried
// here would do it no harm.
func TestNotMounted(t *testing.T) {
	d := New(t, 16<<20)
	testkit.NoError(t, unix.Unmount(d.Path, 0))
	if err := d.request(thawRequest, 0); err == nil || !strings.Contains(err.Error(), "not mounted") {
		t.Errorf("got error %v, want %q", err, "not mounted")
	}
}
