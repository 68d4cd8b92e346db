package rdb

// copier moves items from a Reader to a buffer without decoding them. After the first
// error it reads nothing more, and the buffer is of no use.
type copier struct {
	r   *Reader
	buf []byte
	out *Writer // takes buf whenever it is full; nil: everything stays in buf
	err error
}

// spill writes the buffer to c.out if it is full.
func (c *copier) spill() {
	if c.out != nil && c.err == nil && len(c.buf) >= bufferSize {
		c.err = c.out.WriteChunk(c.buf)
		c.buf = c.buf[:0]
	}
}

// readLen reads a length without copying it.
func (c *copier) readLen() (n uint64) {
	if c.err == nil {
		n, c.err = c.r.Len()
	}
	return n
}

// readString returns a view of a string without copying it.
func (c *copier) readString() (s []byte) {
	if c.err == nil {
		s, c.err = c.r.String()
	}
	return s
}

// readMillis reads a time without copying it.
func (c *copier) readMillis() (ms int64) {
	if c.err == nil {
		ms, c.err = c.r.Millis()
	}
	return ms
}

// len copies a length and returns it.
func (c *copier) len() uint64 {
	n := c.readLen()
	c.buf = AppendLen(c.buf, n)
	return n
}

// lens reads n lengths, and copies them if keep is set.
func (c *copier) lens(n int, keep bool) {
	for range n {
		v := c.readLen()
		if keep {
			c.buf = AppendLen(c.buf, v)
		}
	}
}

// bytes copies n bytes, a buffer at a time.
func (c *copier) bytes(n uint64) {
	for n > 0 && c.err == nil {
		var p []byte
		p, c.err = c.r.Bytes(min(n, bufferSize))
		c.buf, n = append(c.buf, p...), n-uint64(len(p))
		c.spill()
	}
}

// string copies a string in the encoding that it has. It returns the string's length, or 0 for an integer.
func (c *copier) string() (length uint64) {
	if c.err != nil {
		return 0
	}
	n, special, err := c.r.length()
	c.err = err
	switch {
	case !special:
		c.buf, length = AppendLen(c.buf, n), n
		c.bytes(n)
	case n == encLZF:
		c.buf = append(c.buf, encLZF)
		size := c.len()
		length = c.len()
		c.bytes(size)
	default: // an integer of 1, 2 or 4 bytes
		c.buf = append(c.buf, byte(n))
		c.bytes(1 << (n - encInt8))
	}
	return length
}

// each copies a count and calls item that many times.
func (c *copier) each(item func()) {
	for n := c.len(); n > 0 && c.err == nil; n-- {
		item()
		c.spill()
	}
}

// module copies a module value: its id and its tagged parts.
func (c *copier) module() {
	c.len()
	c.moduleParts()
}

// moduleParts copies parts with their codes, and the end mark.
func (c *copier) moduleParts() {
	for code := c.len(); code != moduleEOF && c.err == nil; code = c.len() {
		c.modulePart(code)
	}
}

// modulePart copies the part that follows code.
func (c *copier) modulePart(code uint64) {
	switch code {
	case moduleFloat:
		c.bytes(4)
	case moduleDouble:
		c.bytes(8)
	case moduleString:
		c.string()
	default:
		c.len()
	}
	c.spill()
}
