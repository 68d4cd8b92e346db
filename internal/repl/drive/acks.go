package drive

// eagerAcks is how many reads a replica acknowledges from each GETACK on. Clients that have used WAIT tend to use it
// again, and the answer is then under way before they ask.
const eagerAcks = 16

// AckPacer decides when a replica sends REPLCONF ACK in addition to the periodic one each second. Each link starts with
// the zero value.
type AckPacer struct{ left int }

// Due reports whether to acknowledge a read. applied is how many of its bytes were applied, and requested says that
// they held a REPLCONF GETACK.
func (p *AckPacer) Due(applied int, requested bool) bool {
	if requested {
		p.left = eagerAcks
	}
	if p.left == 0 || applied == 0 {
		return false
	}
	p.left--
	return true
}
