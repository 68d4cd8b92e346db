package keyspace

import (
	"errors"
	"sync"

	"sigrun/internal/ds/dict"
)

// seeding guards the seed of dict.Hash. All tables of the process share it, which keeps it out
// of their headers and of every call. So it can change only while no keyspace is open.
var seeding struct {
	sync.Mutex
	seed string // "" for the random one
	open int    // keyspaces
}

var errSeedInUse = errors.New("hash-seed differs from that of another server in this process")

// holdSeed sets the seed and keeps it from changing until releaseSeed. "" accepts any seed.
func holdSeed(seed string) error {
	seeding.Lock()
	defer seeding.Unlock()
	switch {
	case seed == seeding.seed:
	case seeding.open == 0:
		seeding.seed = seed
		dict.SetSeed(seed)
	case seed != "":
		return errSeedInUse
	}
	seeding.open++
	return nil
}

func releaseSeed() {
	seeding.Lock()
	defer seeding.Unlock()
	seeding.open--
}
