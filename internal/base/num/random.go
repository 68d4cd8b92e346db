package num

// Random is the random number generator for scripts. It uses the 48-bit algorithm of drand48, so a seed gives the same
// numbers as in Valkey.
type Random struct{ x uint64 }

// NewRandom returns the generator in the state that it has in C before it gets a seed.
func NewRandom() *Random { return &Random{0x1234ABCD330E} }

// Seed begins another sequence.
func (r *Random) Seed(s int32) { r.x = uint64(uint32(s))<<16 | 0x330E }

// Next returns the next 31 bits of the sequence.
func (r *Random) Next() int32 {
	r.x = (r.x*0x5DEECE66D + 0xB) & (1<<48 - 1)
	return int32(r.x >> 17)
}
