package recovery

import "fmt"

// Copy is data that an empty server has found in its dir.
type Copy struct {
	Path    string
	Origin  string // of the group or the replication history that they belong to; "" if that is unknown
	Offset  uint64 // in that history
	OfGroup bool   // only a member leaves such a copy: it is a folder, or a rescued file
}

// Files is what an empty server has found in its dir.
type Files struct {
	Source  Copy // the RDB file that a group would begin with, if this server founded it; or zero
	InSight []Copy
}

// Overlooked says what a group would lack of the data that a server has in sight, if it began with source. It returns
// "" if the group may be founded.
func Overlooked(source Copy, server string, inSight []Copy) string {
	for _, c := range inSight {
		sameHistory := c.Origin == source.Origin
		if sameHistory && c.Offset > source.Offset || !sameHistory && c.OfGroup {
			return fmt.Sprintf(overlookedAdvice, c.Path, server)
		}
	}
	return ""
}

// The advice has no commas, because INFO would replace them.
const overlookedAdvice = "Cannot create the group: %s on %s has data that the group would lack. To keep a directory: " +
	"rename it to quorum (see sigrun quorum move if addresses have changed). To keep a file: install it as the RDB " +
	"file of the first server in quorum-members. To discard the data: move it out of dir. Then restart the " +
	"affected servers."
