package server

import (
	"testing"

	"sigrun/internal/base/clock"
	"sigrun/internal/storage/keyspace"
	"sigrun/internal/sys/vfs"
)

func TestUsersAreDescribedOnlyForAnAuditFile(t *testing.T) {
	s := startOn(t, vfs.NewMem(), clock.Real, "enable-protected-configs", "yes")
	c := client(t, s)
	for _, file := range []string{"", "audit.log", ""} {
		c.MustDo("CONFIG", "SET", "audit-file", file)
		s.ks.WithTxn(func(*keyspace.Txn) {
			if described := s.engine.ACL.Changed != nil; described != (file != "") {
				t.Errorf("with audit-file %q, changes are described = %v", file, described)
			}
		})
	}
}
