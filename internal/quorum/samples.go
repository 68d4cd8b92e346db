package quorum

import "fmt"

// Sample describes some of the leader's keys, as they were at an offset. Package spotcheck makes and compares samples.
type Sample struct {
	Term      uint64
	Offset    uint64
	Number    int `json:",omitempty"` // position in the current pass over all keys, from 0
	DB        int
	Keys      []SampledKey `json:",omitempty"`
	EndsRound bool         `json:",omitempty"` // this sample completes a pass over all keys
	Total     int          `json:",omitempty"` // the number of keys in all databases, if EndsRound is set
}

// SampledKey is one key of a Sample.
type SampledKey struct {
	Name   []byte
	Digest uint32
	Whole  bool `json:",omitempty"` // the digest covers the content, and not only the type and the expiry
}

// CheckSample is an Action. It asks the driver to compare a sample with the data when they reach its offset, if the
// term is still the same then. The driver may leave that undone. It reports a difference in Facts.Differs.
type CheckSample struct{ Sample *Sample }

// SendSample sends the followers a sample, which was taken while this member served in the sample's term.
func (n *Node) SendSample(sample *Sample) {
	t := n.leadership
	if t == nil || t.term != sample.Term || !t.serving {
		return
	}
	version := n.cfg.Facts().Version
	for _, f := range t.followers.all {
		// Samples are comparable only within a release.
		if f.report.Version == version && !f.silent && f.report.Loaded {
			n.discovery.send(f.id, Message{Sample: sample})
		}
	}
}

// dataProblem names a member whose data have differed from a leader's, or returns "".
func dataProblem(members []MemberStatus) string {
	for _, m := range members {
		if m.Differs && m.Role != RoleDown {
			return fmt.Sprintf("The data on %s did not match the leader's. See that member's server log for details. "+
				"Run SAVE on the local port of every member and keep the files. Then replace the one member that "+
				"differs from the others with an empty server. If that member is the leader then run FAILOVER first.",
				m.Addr)
		}
	}
	return ""
}
