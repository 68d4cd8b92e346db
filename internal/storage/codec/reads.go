package codec

import "math"

// ReadCount counts the uses of a frame that have followed each other closely, up to 255. Its second byte is the low
// byte of the second of the last use. The zero value is ready.
type ReadCount [2]uint8

// MaxWindow is the longest time in seconds that a ReadCount can take for close.
const MaxWindow = 60

// Get returns the count in the given second, or 0 if the last use was more than window seconds before.
func (c *ReadCount) Get(second int64, window uint32) int {
	if uint32(uint8(second)-c[1]) > window {
		return 0
	}
	return int(c[0])
}

// Add notes n uses, and returns the new count.
func (c *ReadCount) Add(n int, second int64, window uint32) int {
	*c = ReadCount{uint8(min(c.Get(second, window)+n, math.MaxUint8)), uint8(second)}
	return int(c[0])
}
