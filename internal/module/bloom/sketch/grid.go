package sketch

import (
	"sigrun/internal/base/murmur"
	"sigrun/internal/sys/budget"
)

// Grid is the shape of an array with one row of cells for each hash function.
type Grid struct{ Width, Depth uint64 }

// cell is the index in the whole array of item's cell in a row. The number of the row seeds the hash.
func (g Grid) cell(item []byte, row uint64) int {
	column := uint64(murmur.Sum32(item, uint32(row))) % g.Width
	return int(row*g.Width + column)
}

// Steps is the work of visiting the cells of an item.
func (g Grid) Steps(item []byte) int {
	const hashedPerStep = 16 // bytes
	return budget.Product(g.Depth, uint64(1+len(item)/hashedPerStep))
}

// take spends the quota for the array, and returns its size in bytes.
func (g Grid) take(cellSize uint64, quota *Quota) (size int, err error) {
	if min(g.Width, g.Depth) < 1 {
		return 0, ErrInvalid
	}
	return quota.take(g.Width, g.Depth, cellSize)
}
