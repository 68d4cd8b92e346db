package lua

import (
	"unsafe"

	"sigrun/internal/base/invariant"
)

// textBytes is the size of a textArena.
const textBytes = 128 << 10

// textArena holds the bytes of the strings of one recycled run, side by side. Callers must check the capacity before
// they append.
type textArena []byte

// since returns what was appended behind the first n bytes. The string changes after reset.
func (a textArena) since(n int) string {
	if n == len(a) {
		return ""
	}
	return unsafe.String(&a[n], len(a)-n)
}

func (a *textArena) reset() {
	if invariant.Enabled {
		for i := range *a {
			(*a)[i] = '?'
		}
	}
	*a = (*a)[:0]
}
