package codec

import "math"

// ReadCount counts how often a frame was read within one second, up to 255. Its second byte is the low byte of that
// second. The zero value is ready.
type ReadCount [2]uint8

// Add notes n reads in the given second, and returns the number of reads in that second.
func (c *ReadCount) Add(n int, second int64) int {
	if c[1] != uint8(second) {
		*c = ReadCount{0, uint8(second)}
	}
	c[0] = uint8(min(int(c[0])+n, math.MaxUint8))
	return int(c[0])
}
