package tracking

import (
	"strconv"
	"testing"

	"sigrun/internal/testkit"
)

func TestBroadcastingClientsComeAndGoWithoutCopies(t *testing.T) {
	table, _ := newTable(t)
	clients := make([]Client, 2000)
	bytes := testkit.Allocated(func() {
		for i := range clients {
			prefixes := []string{"own" + strconv.Itoa(i), "shared"}
			clients[i] = Client{ID: uint64(i + 1), Mode: Broadcast, Prefixes: prefixes}
			table.Enable(&clients[i])
		}
		for i := range clients {
			table.Disable(&clients[i])
		}
	})
	if each := int(bytes) / len(clients); each > 2000 || table.Prefixes() != 0 {
		t.Errorf("each client allocated %d bytes, and %d prefixes are left", each, table.Prefixes())
	}
}
