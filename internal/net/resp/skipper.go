package resp

// Skipper passes over the rest of a request as it arrives, so that its bytes need not be kept.
type Skipper struct {
	data    int // bytes before the line end of the current argument
	left    int // the number of arguments after the current one
	skipped int64
}

// Announced returns the length of the incomplete argument, or 0 if that is not known. Call it after Next has found an
// incomplete request.
func (p *Parser) Announced() int { return max(p.want-p.data-len(crlf), 0) }

// Skip gives up the incomplete request, whose argument has been Announced. The Skipper begins at the request's first
// byte, and p is ready for the request after it.
func (p *Parser) Skip() *Skipper {
	s := &Skipper{data: p.want - len(crlf), left: p.left - 1}
	p.Reset()
	return s
}

// Next returns how many bytes of buf are consumed, and must not be offered again. If the request ends in buf, it leaves
// its last bytes unconsumed, and returns their number too. It then gives the same answer for as long as they are
// offered. An error is always a ProtocolError.
func (s *Skipper) Next(buf []byte, lim Limits) (n, last int, err error) {
	defer func() { s.skipped += int64(n) }()
	for {
		step := min(s.data, len(buf)-n)
		n, s.data = n+step, s.data-step
		switch {
		case s.data > 0 || len(buf)-n < len(crlf):
			return n, 0, nil
		case buf[n] != '\r' || buf[n+1] != '\n':
			return n, 0, ErrLineTermination
		case s.left == 0:
			return n, len(crlf), nil
		}
		size, next, err := bulkLine(buf, n+len(crlf), lim)
		if err != nil || next == 0 {
			return n, 0, err
		}
		n, s.data, s.left = next, size, s.left-1
	}
}

// Skipped returns the number of bytes that Next has consumed.
func (s *Skipper) Skipped() int64 { return s.skipped }
