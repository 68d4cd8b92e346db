package command

// What commands draw that may be the same elements again (SRANDMEMBER key -5) is bounded:
// however small the key and the request, a reply could take all memory.
const (
	MaxDraws = 1 << 27   // elements
	MaxDrawn = 512 << 20 // bytes of a reply
)

const (
	// ErrDrawRange refuses a number that can't be negated.
	ErrDrawRange = ReplyError(
		"ERR value is out of range, value must between -9223372036854775807 and 9223372036854775807")
	// ErrDraws refuses to draw more than the bounds allow.
	ErrDraws = ReplyError("ERR value is out of range")
)
