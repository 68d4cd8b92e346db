package bitmap

import "golang.org/x/sys/cpu"

// Block sizes of the assembly loops, in bytes. The Go code handles the remainder.
const (
	countBlock   = 256
	combineBlock = 128
	skipBlock    = 128
)

var (
	hasAVX2   = cpu.X86.HasAVX2
	hasPopcnt = cpu.X86.HasAVX512F && cpu.X86.HasAVX512VPOPCNTDQ
)

// countBlocks counts the ones in the whole blocks at the start of b, and returns the bytes that it has not counted.
func countBlocks(b []byte) (n int, rest []byte) {
	size := len(b) &^ (countBlock - 1)
	switch {
	case size == 0:
	case hasPopcnt:
		n = countAVX512(b[:size])
	case hasAVX2:
		n = countAVX2(b[:size])
	default:
		return 0, b
	}
	return n, b[size:]
}

// skipBlocks returns the size in bytes of the whole blocks at the start of b that only repeat word.
func skipBlocks(b []byte, word uint64) int {
	size := len(b) &^ (skipBlock - 1)
	if size == 0 || !hasAVX2 {
		return 0
	}
	return skipAVX2(b[:size], word)
}

// notBlocks writes the complement of the whole blocks at the start of a to dst, which has the same length. It returns
// the number of bytes written.
func notBlocks(dst, a []byte) int {
	size := len(dst) &^ (combineBlock - 1)
	if size == 0 || !hasAVX2 {
		return 0
	}
	notAVX2(dst[:size], a)
	return size
}

// andBlocks and orBlocks combine the whole blocks at the start of a and b into dst. All three have the same length.
// They return the number of bytes written.

func andBlocks(dst, a, b []byte) int {
	size := len(dst) &^ (combineBlock - 1)
	if size == 0 || !hasAVX2 {
		return 0
	}
	andAVX2(dst[:size], a, b)
	return size
}

func orBlocks(dst, a, b []byte) int {
	size := len(dst) &^ (combineBlock - 1)
	if size == 0 || !hasAVX2 {
		return 0
	}
	orAVX2(dst[:size], a, b)
	return size
}

// countAVX512 and countAVX2 count the ones in b, which is some blocks long.

//go:noescape
func countAVX512(b []byte) int

//go:noescape
func countAVX2(b []byte) int

// skipAVX2 is skipBlocks for a b that is some blocks long.
//
//go:noescape
func skipAVX2(b []byte, word uint64) int

// andAVX2, orAVX2 and notAVX2 fill dst, which is some blocks long.

//go:noescape
func andAVX2(dst, a, b []byte)

//go:noescape
func orAVX2(dst, a, b []byte)

//go:noescape
func notAVX2(dst, a []byte)
