package verify

import "strings"

const (
	hllHeader = 16
	hllSize   = 1 << 14 // registers
	hllBits   = 6       // per register in the dense encoding
)

// hllRegisters decodes a HyperLogLog, or returns nil for any other string. Equal HyperLogLogs can
// differ as strings: in the cached count, and in when each server turns to the dense encoding.
func hllRegisters(value string) []byte {
	switch {
	case strings.HasPrefix(value, "HYLL\x00") && len(value) == hllHeader+hllSize*hllBits/8:
		return denseRegisters(value[hllHeader:] + "\x00")
	case strings.HasPrefix(value, "HYLL\x01") && len(value) > hllHeader:
		return sparseRegisters(value[hllHeader:])
	}
	return nil
}

// denseRegisters unpacks registers of six bits, which start at the least significant bit of a byte. It needs one byte
// of padding after the last register.
func denseRegisters(packed string) []byte {
	const mask = 1<<hllBits - 1
	registers := make([]byte, hllSize)
	for i := range registers {
		at, shift := i*hllBits/8, i*hllBits%8
		registers[i] = (packed[at]>>shift | packed[at+1]<<(8-shift)) & mask
	}
	return registers
}

// sparseRegisters expands the run-length encoding. It returns nil unless the runs cover exactly all registers.
func sparseRegisters(ops string) []byte {
	registers := make([]byte, 0, hllSize)
	for i := 0; i < len(ops) && len(registers) <= hllSize; i++ {
		op := ops[i]
		value, run := byte(0), int(op&0x3f) // 00rrrrrr: zeros
		switch {
		case op&0x80 != 0: // 1vvvvvrr: a value
			value, run = op>>2&0x1f+1, int(op&3)
		case op&0x40 != 0: // 01rrrrrr rrrrrrrr: many zeros
			i++
			if i == len(ops) {
				return nil
			}
			run = run<<8 | int(ops[i])
		}
		for range run + 1 {
			registers = append(registers, value)
		}
	}
	if len(registers) != hllSize {
		return nil
	}
	return registers
}
