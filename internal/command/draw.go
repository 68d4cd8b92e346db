package command

// Limits on random sampling with repetition, as in SRANDMEMBER key -5. Without them, a small request on a small key
// could produce a reply that takes all memory.
const (
	MaxDraws = 1 << 27   // elements
	MaxDrawn = 512 << 20 // bytes of a reply
)

const (
	// ErrDrawRange is the error for a count of math.MinInt64, which cannot be negated.
	ErrDrawRange = ReplyError(
		"ERR value is out of range, value must between -9223372036854775807 and 9223372036854775807")
	// ErrDraws is the error for a random sample that exceeds MaxDraws or MaxDrawn.
	ErrDraws = ReplyError("ERR value is out of range")
)
