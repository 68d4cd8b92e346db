package hashcmd_test

import (
	"testing"

	"sigrun/internal/base/clock"
)

// TestHashIsNotDueBeforeItsFields checks that a hash does not make the sweeper search its part of the keyspace early.
func TestHashIsNotDueBeforeItsFields(t *testing.T) {
	r := newRig(t)
	want := func(millis int64) {
		t.Helper()
		if got, _ := r.Keyspace().NextExpiry(); got != r.Now()+clock.UnixMilli(millis) {
			t.Errorf("the next expiry is in %d ms, want %d", got-r.Now(), millis)
		}
	}
	r.Do("hsetex", "new", "px", "900", "fields", "1", "f", "v")
	want(900)
	r.Do("hset", "old", "f", "v")
	r.Do("hpexpire", "old", "500", "fields", "1", "f")
	want(500)
}
