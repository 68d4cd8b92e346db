package backup

import (
	"testing"

	"sigrun/internal/net/client"
	"sigrun/internal/tools/shared/deployment"
)

// Sources with the same name would prune each other's backups.
func TestSocketsHaveDifferentNames(t *testing.T) {
	name := func(path string) string {
		return defaultName(deployment.Seed{Endpoint: client.Endpoint{Addr: path, Unix: true}})
	}
	if got := name("/run/a"); got == name("/run/b") {
		t.Errorf("both sockets are named %q, want different names", got)
	}
}
