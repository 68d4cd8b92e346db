package sketch

import (
	"cmp"

	"sigrun/internal/sys/budget"
)

// Quota is what operations may still use.
type Quota struct {
	Bytes uint64 // for arrays; see MaxQuota
	// Budget, unless nil, has to grant those bytes too, and any work that depends on the shape of
	// a sketch. If it does not, the operation returns its error.
	Budget *budget.Budget
}

// MaxQuota is the largest value of Quota.Bytes.
const MaxQuota = 64 << 30

// take spends as many bytes as the product of factors, and returns that number.
func (q *Quota) take(factors ...uint64) (size int, err error) {
	size = budget.Product(factors...)
	if uint64(size) > q.Bytes {
		// The budget's error comes first. Keep would find it too, but would make a cache evict keys in vain.
		q.Budget.TakeMapped(size)
		return 0, cmp.Or(q.Budget.Err(), ErrTooLarge)
	}
	if !q.Budget.Keep(size) {
		return 0, q.Budget.Err()
	}
	q.Bytes -= uint64(size)
	return size, nil
}
