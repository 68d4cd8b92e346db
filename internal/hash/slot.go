package hash

import "bytes"

// Slots is the number of hash slots in a cluster.
const Slots = 16384

// Slot returns the hash slot of a key, below Slots. If the key has a hash tag, only that
// counts. The tag is the text between the first "{" and the next "}", unless it is empty.
func Slot(key []byte) int {
	_, rest, _ := bytes.Cut(key, []byte("{"))
	if end := bytes.IndexByte(rest, '}'); end > 0 {
		key = rest[:end]
	}
	return int(crc16(key)) % Slots
}

// crc16 is CRC-16/XMODEM, with the polynomial x^16 + x^12 + x^5 + 1.
func crc16(p []byte) (sum uint16) {
	for _, b := range p {
		x := sum>>8 ^ uint16(b)
		x ^= x >> 4
		sum = sum<<8 ^ x<<12 ^ x<<5 ^ x
	}
	return sum
}
