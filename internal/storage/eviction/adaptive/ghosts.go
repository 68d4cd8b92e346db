package adaptive

// side says which part of the policy has evicted a key.
type side uint16

const (
	byQueue side = iota
	byHand
)

// A ghost has 16 bits: a fingerprint of 14 bits, a bit that is always set, and the side. 0 is no ghost.
const (
	ghostBits     = 16
	ghostsPerWord = 4
	presentBit    = 2
	sideBit       = 1
)

// ghosts remembers about as many evicted keys as the table holds. A key's hash selects a word. A new ghost enters at
// the low end of the word, and shifts the oldest one out. The zero value remembers nothing.
type ghosts struct {
	words []uint64
	count [2]int // number of ghosts, indexed by side
}

// fit makes room for about one ghost for each key. A fingerprint is too short to be rehashed, so resizing forgets all
// ghosts. The wide tolerance keeps that rare in a full cache.
func (g *ghosts) fit(keys int) {
	need := keys/ghostsPerWord + 1
	if have := len(g.words); have < need || have > 3*need {
		*g = ghosts{words: make([]uint64, need+need/4)}
	}
}

// locate returns the word of a hash, and its ghost without the side.
func (g *ghosts) locate(hash uint64) (word *uint64, ghost uint16) {
	mixed := mix(hash)
	index := mixed >> 32 * uint64(len(g.words)) >> 32
	return &g.words[index], uint16(mixed>>16)&^sideBit | presentBit
}

func (g *ghosts) add(hash uint64, by side) {
	if len(g.words) == 0 {
		return
	}
	word, ghost := g.locate(hash)
	if oldest := *word >> (64 - ghostBits); oldest != 0 {
		g.count[oldest&sideBit]--
	}
	*word = *word<<ghostBits | uint64(ghost) | uint64(by)
	g.count[by]++
}

// take removes the ghost of a hash, if there is one. fit must have been called.
func (g *ghosts) take(hash uint64) (by side, found bool) {
	word, ghost := g.locate(hash)
	for shift := 0; shift < 64; shift += ghostBits {
		candidate := uint16(*word >> shift)
		if candidate&^sideBit != ghost {
			continue
		}
		newer := uint64(1)<<shift - 1
		*word = *word>>ghostBits&^newer | *word&newer
		by = side(candidate & sideBit)
		g.count[by]--
		return by, true
	}
	return 0, false
}
