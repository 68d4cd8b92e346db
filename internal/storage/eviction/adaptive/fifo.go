package adaptive

// The least and the most hashes in a chunk.
const (
	minChunk = 8
	maxChunk = 1024
)

// fifo is a FIFO queue of hashes. It is a list of chunks, because a ring buffer with millions of entries would have to
// be copied whenever it grows or shrinks. The zero value is empty.
type fifo struct {
	head, tail *chunk
	popped     int // number of hashes already popped from head
	len        int
	capacity   int // total capacity of all chunks, in hashes
}

type chunk struct {
	hashes []uint64
	next   *chunk
}

func (q *fifo) push(hash uint64) {
	if q.head == nil || len(q.tail.hashes) == cap(q.tail.hashes) {
		q.grow()
	}
	q.tail.hashes = append(q.tail.hashes, hash)
	q.len++
}

func (q *fifo) grow() {
	c := &chunk{hashes: make([]uint64, 0, min(max(q.len/8, minChunk), maxChunk))}
	if q.head == nil {
		q.head = c
	} else {
		q.tail.next = c
	}
	q.tail = c
	q.capacity += cap(c.hashes)
}

// at returns the hash that has i older ones before it. i is below both len and minChunk.
func (q *fifo) at(i int) uint64 {
	first := q.head.hashes[q.popped:]
	if i < len(first) {
		return first[i]
	}
	return q.head.next.hashes[i-len(first)]
}

// pop removes the oldest hash. The queue must not be empty.
func (q *fifo) pop() uint64 {
	hash := q.head.hashes[q.popped]
	q.popped++
	q.len--
	if q.popped == cap(q.head.hashes) {
		q.capacity -= q.popped
		q.head, q.popped = q.head.next, 0
	}
	return hash
}
