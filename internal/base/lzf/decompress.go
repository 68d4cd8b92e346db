package lzf

// Append appends the n bytes that src stands for to dst. Unless src is whole
// and yields exactly n bytes it returns dst with its old length and ErrCorrupt;
// nothing is allocated for a length that src can't yield. dst and src must not
// overlap.
func Append(dst, src []byte, n int) ([]byte, error) {
	if got, err := Len(src); err != nil || got != n {
		return dst, ErrCorrupt
	}
	start := len(dst)
	dst = grow(dst, n)
	Continue(dst[start:], 0, src)
	return dst, nil
}

// MaxInstruction is the length of the longest instruction in bytes.
const MaxInstruction = 1 + maxLiteral

// Continue decompresses a stream that comes in pieces. out[:to] is the result so far, and src
// begins with the next instruction. It returns how many bytes of src it used, and the new to. It
// stops before an instruction that is cut off, or reaches beyond either end of out.
func Continue(out []byte, to int, src []byte) (used, next int) {
	for used < len(src) {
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

// repeat copies n bytes of out from distance bytes before to, and returns the
// position behind them. Each copy doubles what the next may take.
func repeat(out []byte, to, distance, n int) int {
	from, end := to-distance, to+n
	for to < end {
		to += copy(out[to:end], out[from:to])
	}
	return end
}

// Len returns how many bytes src stands for, or ErrCorrupt when an instruction
// is cut off or reaches back beyond the start. It costs no memory.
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
