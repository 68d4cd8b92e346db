package offheap

import "sync/atomic"

// Figure is one of the amounts that an Account keeps, in bytes unless it says otherwise.
type Figure uint8

// The figures. Heaps count Blocks, and their users the others.
const (
	Blocks     Figure = iota // in heaps, without the changes that are still pending in a Batch
	Other                    // in memory, but in no heap that charges the Account
	Cold                     // on a disk
	ColdValues               // the number of values that make up Cold
	Saved                    // by compression; only its changes mean anything
	figures
)

// Total is the figures of one or several Accounts. It is safe for concurrent use.
type Total struct {
	_       [64]byte // all cores write the figures, so they have a cache line to themselves
	figures [figures]atomic.Int64
	_       [64 - 8]byte
}

// Load returns a figure.
func (t *Total) Load(f Figure) int64 { return t.figures[f].Load() }

// InMemory returns the sum of Blocks and Other.
func (t *Total) InMemory() int64 { return t.Load(Blocks) + t.Load(Other) }

// Account is who pays for memory. Blocks have no header that could name their payer, so a heap charges each allocation
// and each free to the Account that its owner has chosen. The methods are safe for concurrent use.
type Account struct {
	Total
	// Piece is at least the size of the largest piece that has been charged. Only the Account's owner lowers it.
	Piece atomic.Int64
	// Owner is for the code that has made the Account.
	Owner any

	group atomic.Pointer[Total]
}

// Add changes a figure by n, also in the group of a. It does nothing if a is nil.
func (a *Account) Add(f Figure, n int64) {
	if a != nil {
		a.figures[f].Add(n)
		a.group.Load().figures[f].Add(n)
	}
}

// Join makes a count in group, and no longer in an earlier one. Call it before the first Add, and never during one.
func (a *Account) Join(group *Total) {
	former := a.group.Swap(group)
	if former == nil || former == group {
		return
	}
	for f := range figures {
		former.figures[f].Add(-a.Load(f))
		group.figures[f].Add(a.Load(f))
	}
}

// NotePiece raises Piece for a piece of that size. a may be nil.
func (a *Account) NotePiece(size int64) {
	for size = roundPiece(size); a != nil; {
		if largest := a.Piece.Load(); size <= largest || a.Piece.CompareAndSwap(largest, size) {
			return
		}
	}
}

// Batch collects one goroutine's changes to the Blocks of an Account, so that most allocations write no shared counter.
type Batch struct {
	Limit int64 // the most bytes that may be pending, in either direction

	account *Account
	pending int64
}

// Pending returns the bytes allocated minus the bytes freed that an Account does not include yet. That is nil at first.
func (b *Batch) Pending() (int64, *Account) { return b.pending, b.account }

// Flush adds the pending bytes to their Account.
func (b *Batch) Flush() {
	if b.pending != 0 {
		b.account.Add(Blocks, b.pending)
		b.pending = 0
	}
}

// charge passes n bytes on to the heap's Account, through its Batch if it has one. Only the owner of h may call it.
func (h *Heap) charge(n int64) {
	b := h.Batch
	if b == nil || h.Account == nil {
		h.Account.Add(Blocks, n)
		return
	}
	if b.account != h.Account {
		b.Flush()
		b.account = h.Account
	}
	b.pending += n
	if max(b.pending, -b.pending) > b.Limit {
		b.Flush()
	}
}

// countStray takes a block of n bytes that h frees out of the Used of owner, which has allocated it.
func (h *Heap) countStray(owner *Heap, p Purpose, n int64) {
	owner.strays.bytes[p].Add(n)
	h.charge(-n)
}
