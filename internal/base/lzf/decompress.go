package lzf

// Append decompresses src and appends the result to dst. Unless src is complete and yields exactly n bytes, it returns
// dst with its old length and ErrCorrupt. It never allocates for a wrong n. dst and src must not overlap.
func Append(dst, src []byte, n int) ([]byte, error) {
	if hasRoom := uint(n) <= uint(cap(dst)-len(dst)); !hasRoom {
		// Only an allocation is worth an extra pass to verify n.
		if got, err := Len(src); err != nil || got != n {
			return dst, ErrCorrupt
		}
	}
	out := grow(dst, n)
	if used, got := Continue(out[len(dst):], 0, src); used != len(src) || got != n {
		return dst, ErrCorrupt
	}
	return out, nil
}

// MaxInstruction is the length of the longest instruction in bytes.
const MaxInstruction = 1 + maxLiteral

// Continue decompresses a stream that comes in pieces. out[:to] is the result so far, and src
// begins with the next instruction. It returns how many bytes of src it used, and the new to. It
// stops before an instruction that is cut off, or reaches beyond either end of out. It may overwrite out[next:].
func Continue(out []byte, to int, src []byte) (used, next int) {
	for used < len(src) {
		if len(src)-used > MaxInstruction {
			used, to = copyBlocks(out, to, src, used)
		}
		ctrl, at := int(src[used]), used+1
		if ctrl < maxLiteral {
			if ctrl >= min(len(src)-at, len(out)-to) {
				break
			}
			used = at + ctrl + 1
			to += copy(out[to:], src[at:used])
			continue
		}
		length := ctrl>>5 + 2
		if ctrl>>5 == 7 && at < len(src) {
			length += int(src[at])
			at++
		}
		if at == len(src) {
			break
		}
		distance := (ctrl&0x1f)<<8 + int(src[at]) + 1
		if distance > to || length > len(out)-to {
			break
		}
		used, to = at+1, repeat(out, to, distance, length)
	}
	return used, to
}

// block is what copyBlocks copies for each instruction.
type block = [maxLiteral]byte

// copyBlocks is the fast path of Continue, from src[at] on. It returns the new at and to. It stops near the end of
// either buffer, always leaving a byte of src, and before a repeat that is invalid, overlaps itself or exceeds a block.
//
// In text, an instruction yields only a few bytes, and a copy of the exact length spends its time on mispredicted
// branches. So this loop always copies a whole block, and the next instruction overwrites the excess.
func copyBlocks(out []byte, to int, src []byte, at int) (used, next int) {
	for at < len(src)-MaxInstruction && to <= len(out)-len(block{}) {
		in := (*[MaxInstruction]byte)(src[at : at+MaxInstruction])
		ctrl := int(in[0])
		if ctrl < maxLiteral {
			copyBlock(blockAt(out, to), (*block)(in[1:]))
			at, to = at+ctrl+2, to+ctrl+1
			continue
		}
		long := (ctrl>>5 + 1) >> 3 // 1 if a length byte follows, else 0
		length := ctrl>>5 + 2 + int(in[1])*long
		distance := (ctrl&0x1f)<<8 + int(in[1+long]) + 1
		if distance > to || distance < length || length > len(block{}) {
			break
		}
		copyBlock(blockAt(out, to), blockAt(out, to-distance))
		at, to = at+2+long, to+length
	}
	return at, to
}

func blockAt(p []byte, i int) *block { return (*block)(p[i : i+len(block{}) : i+len(block{})]) }

// copyBlock copies in halves, because Go calls memmove for larger arrays that may overlap.
func copyBlock(dst, src *block) {
	*(*[16]byte)(dst[:]) = [16]byte(src[:])
	*(*[16]byte)(dst[16:]) = [16]byte(src[16:])
}

// repeat expands a back-reference: it copies n bytes from out[to-distance:] to out[to:], and returns to+n. If the
// ranges overlap, each copy is twice as long as the last.
func repeat(out []byte, to, distance, n int) int {
	from, end := to-distance, to+n
	for to < end {
		to += copy(out[to:end], out[from:to])
	}
	return end
}

// Len returns the decompressed length of src, or ErrCorrupt if an instruction is truncated or refers back beyond the
// start. It does not allocate.
func Len(src []byte) (int, error) {
	n := 0
	for at := 0; at < len(src); {
		ctrl := int(src[at])
		at++
		if ctrl < maxLiteral {
			at += ctrl + 1
			if at > len(src) {
				return 0, ErrCorrupt
			}
			n += ctrl + 1
			continue
		}
		length := ctrl >> 5
		if length == 7 {
			if at >= len(src) {
				return 0, ErrCorrupt
			}
			length += int(src[at])
			at++
		}
		if at >= len(src) || (ctrl&0x1f)<<8+int(src[at])+1 > n {
			return 0, ErrCorrupt
		}
		at++
		n += length + 2
	}
	return n, nil
}

// grow returns dst longer by n bytes, whose content is undefined.
func grow(dst []byte, n int) []byte {
	if cap(dst)-len(dst) >= n {
		return dst[:len(dst)+n]
	}
	out := make([]byte, len(dst)+n)
	copy(out, dst)
	return out
}
