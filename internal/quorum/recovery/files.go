package recovery

import "fmt"

// Copy is data that an empty server has found in its dir.
type Copy struct {
	Path    string
	Origin  string // the group or replication history that the data belong to, or ""
	Offset  uint64 // the offset that the data have reached in Origin's history
	OfGroup bool   // left by a group member: a quorum directory or a rescue file
}

// Files is what an empty server has found in its dir.
type Files struct {
	Source  Copy // the RDB file from which this server would bootstrap a group, or zero
	InSight []Copy
}

// Overlooked returns advice for the operator if one of the copies on a server has data that a group bootstrapped from
// source would lack. It returns "" if bootstrapping is safe.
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
