package dict

import (
	"cmp"
	"crypto/sha256"
	"encoding/binary"
	"errors"
	"math/bits"
	"sync"

	"sigrun/internal/base/rng"
)

// seed holds the secret of this process's hashes; without it nobody can choose
// keys that collide.
var seed = makeSeed("")

// SetSeed derives the secret from text, so that other processes can have the same hashes. ""
// picks this process's random secret. No table may be in use, and nobody may call Hash meanwhile.
func SetSeed(text string) { seed = makeSeed(text) }

// SeedTag returns a fingerprint of the hash seed, which determines the iteration order of all tables.
func SeedTag() uint64 { return Hash([]byte("the tag of the seed")) }

func makeSeed(text string) (s [4]uint64) {
	b := sha256.Sum256([]byte(cmp.Or(text, rng.HashSeed())))
	for i := range s {
		s[i] = binary.LittleEndian.Uint64(b[i*8:]) | 1
	}
	return s
}

func mix(a, b uint64) uint64 {
	hi, lo := bits.Mul64(a, b)
	return hi ^ lo
}

// Hash is the seeded 64-bit hash of a key, for tables and partitions alike: chained
// 64×64-bit multiplications as in wyhash (Wang Yi), with secret constants.
func Hash(key []byte) uint64 {
	n := len(key)
	h := seed[0] ^ uint64(n)
	if n <= 16 {
		var a, b uint64
		switch {
		case n >= 8:
			a = binary.LittleEndian.Uint64(key)
			b = binary.LittleEndian.Uint64(key[n-8:])
		case n >= 4:
			a = uint64(binary.LittleEndian.Uint32(key))
			b = uint64(binary.LittleEndian.Uint32(key[n-4:]))
		case n > 0:
			a = uint64(key[0])<<16 | uint64(key[n>>1])<<8 | uint64(key[n-1])
		}
		return mix(mix(a^seed[1], b^h), h^seed[2])
	}
	p := key
	for len(p) > 16 {
		h = mix(binary.LittleEndian.Uint64(p)^seed[1], binary.LittleEndian.Uint64(p[8:])^h)
		p = p[16:]
	}
	a := binary.LittleEndian.Uint64(key[n-16:])
	b := binary.LittleEndian.Uint64(key[n-8:])
	return mix(mix(a^seed[3], b^h), h^seed[2])
}

// seeding guards the seed of Hash. All tables of the process share it, which keeps it out
// of their headers and of every call. So it can change only while nobody holds it.
var seeding struct {
	sync.Mutex
	seed string // "" if the seed is random
	open int    // HoldSeed calls that have not been released
}

// ErrSeedInUse is returned by HoldSeed while a different seed is held.
var ErrSeedInUse = errors.New("hash-seed differs from that of another server in this process")

// HoldSeed sets the seed and keeps it from changing until ReleaseSeed. "" accepts any seed.
func HoldSeed(text string) error {
	seeding.Lock()
	defer seeding.Unlock()
	switch {
	case text == seeding.seed:
	case seeding.open == 0:
		seeding.seed = text
		SetSeed(text)
	case text != "":
		return ErrSeedInUse
	}
	seeding.open++
	return nil
}

// ReleaseSeed ends one HoldSeed.
func ReleaseSeed() {
	seeding.Lock()
	defer seeding.Unlock()
	seeding.open--
}
