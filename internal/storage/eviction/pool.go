package eviction

const (
	// poolSize is how many candidates a Pool remembers.
	poolSize = 16
	// maxSpare is the largest key buffer that is reused, in bytes.
	maxSpare = 1 << 10
)

// Candidate is a key that may be evicted.
type Candidate struct {
	Score uint64 // see Clock.Score
	DB    int
	Hash  uint64 // the hash of Key
	Key   []byte
}

// Pool keeps the best candidates of all samples so far. The zero value is empty.
type Pool struct {
	best  []Candidate // sorted by ascending score
	spare [][]byte    // key buffers of dropped candidates, for reuse
}

// Wants reports whether the pool has room, or a worse candidate than one with this score.
func (p *Pool) Wants(score uint64) bool { return len(p.best) < poolSize || score > p.best[0].Score }

// Add adds a candidate that the pool wants, unless it is there already. It copies the key.
func (p *Pool) Add(c Candidate) {
	if len(p.best) == poolSize {
		p.spare = append(p.spare, p.best[0].Key)
		p.best = append(p.best[:0], p.best[1:]...)
	}
	for _, other := range p.best {
		if other.Hash == c.Hash && other.DB == c.DB {
			return
		}
	}
	c.Key = append(p.buffer(), c.Key...)
	i := len(p.best)
	p.best = append(p.best, c)
	for ; i > 0 && p.best[i-1].Score > c.Score; i-- {
		p.best[i] = p.best[i-1]
	}
	p.best[i] = c
}

// Pop removes the best candidate, if there is one. Its key is valid until the next Add.
func (p *Pool) Pop() (c Candidate, ok bool) {
	last := len(p.best) - 1
	if last < 0 {
		return c, false
	}
	c, p.best = p.best[last], p.best[:last]
	p.spare = append(p.spare, c.Key)
	return c, true
}

// Clear forgets all candidates.
func (p *Pool) Clear() { p.best = p.best[:0] }

// buffer returns an empty buffer for the key of a candidate.
func (p *Pool) buffer() []byte {
	n := len(p.spare)
	if n == 0 {
		return nil
	}
	b := p.spare[n-1]
	p.spare = p.spare[:n-1]
	if cap(b) > maxSpare {
		return nil
	}
	return b[:0]
}
