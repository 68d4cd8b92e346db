package loadgen

// queue is a first-in, first-out list that reuses its memory.
type queue[T any] struct {
	items []T
	head  int
}

func (q *queue[T]) len() int { return len(q.items) - q.head }

func (q *queue[T]) first() *T { return &q.items[q.head] }

func (q *queue[T]) push(item T) { q.items = append(q.items, item) }

func (q *queue[T]) pop() {
	q.head++
	if q.head >= q.len() { // half is unused, so moving the rest to the front costs O(1) per pop
		kept := copy(q.items, q.items[q.head:])
		q.items = q.items[:kept]
		q.head = 0
	}
}
