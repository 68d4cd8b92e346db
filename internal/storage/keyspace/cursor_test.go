package keyspace

import (
	"fmt"
	"testing"

	"sigrun/internal/storage/value"
)

func TestDatabaseCursorWhileTheTablesGrow(t *testing.T) {
	const stable = 5000
	for _, slotted := range []bool{false, true} {
		f := openFixture(t, slotted)
		written := 0
		write := func() {
			f.LockAll()
			defer f.Unlock()
			f.Strings().Set(KeyOf(fmt.Append(nil, written)), []byte("v"), NoExpiry)
			written++
		}
		for range stable {
			write()
		}
		visits := map[string]int{}
		for c := new(DatabaseCursor); !c.Done(); {
			c.Next(f.Txn, 1, func(o value.Object) { visits[string(o.Rec.Key())]++ })
			for range 10 {
				write()
			}
		}
		repeated := 0
		for i := range stable {
			n := visits[fmt.Sprint(i)]
			if n == 0 {
				t.Fatalf("slotted %v: key %d is left out", slotted, i)
			}
			repeated += n - 1
		}
		t.Logf("slotted %v: %d visits were repeated while the keys grew to %d", slotted, repeated, written)
		if repeated > stable/100 || written < stable*3/2 {
			t.Errorf("%d repeats and %d keys, want <= %d and >= %d", repeated, written, stable/100, stable*3/2)
		}
	}
}
