package replstream

import (
	"errors"
	"fmt"
	"strconv"
	"strings"
)

// shortID is how many digits of a replication ID a user sees.
const shortID = 8

// Position is a place in a replication stream, between two transactions. Wherever the ID and the offset are the same,
// so is the data.
type Position struct {
	ID     string `json:"id"`     // the replication ID; from a user, only its first digits
	Offset int64  `json:"offset"` // replication offset, in bytes
	DB     int    `json:"db"`     // the database that the stream has selected
}

// String returns the form that ParsePosition takes, such as 9f3a61c2-52000.
func (p Position) String() string { return fmt.Sprintf("%.*s-%d", shortID, p.ID, p.Offset) }

// ParsePosition reads a position from a user.
func ParsePosition(text string) (Position, error) {
	id, digits, _ := strings.Cut(text, "-")
	offset, err := strconv.ParseUint(digits, 10, 63)
	if err != nil || len(id) != shortID || strings.Trim(id, "0123456789abcdef") != "" {
		return Position{}, errors.New(`expected a position from "backup log", such as 9f3a61c2-52000`)
	}
	return Position{ID: id, Offset: int64(offset)}, nil
}
