package migrate

import (
	"cmp"
	"errors"
	"net"
	"slices"
	"strings"
	"time"

	"sigrun/internal/tools/shared/dataset"
	"sigrun/internal/tools/shared/deployment"
	"sigrun/internal/tools/shared/report"
)

// Side is the source or the target: a server, or any member of a deployment.
type Side struct {
	deployment.Seed
	PeerAddr string // this server's host:port as seen by the other one; "" for Addr
}

func (s Side) hostPort() (host, port string) {
	host, port, _ = net.SplitHostPort(cmp.Or(s.PeerAddr, s.Addr))
	return host, port
}

// Options describe a migration or a comparison.
type Options struct {
	Source, Target Side
	Selection      dataset.Selection
	// WholeSource says that the one selected database stands for the whole source. The run finds its number.
	WholeSource bool

	Sample   int           // compare about this many keys; 0 for all
	Timeout  time.Duration // how long a server may be silent or make no progress; positive
	MaxPause time.Duration // how long writes may wait at a time; at least 1 ms
	Drain    time.Duration // how long to close the connections of the source's clients after the cutover; 0 for none
	Pause    bool          // Verify may pause writes to compare keys that keep changing

	CheckOnly      bool // stop after the report
	Replace        bool // the target's data can be deleted
	Scan           bool // copy with SCAN even if the source allows PSYNC
	NoWayBack      bool // the source neither follows the target, nor has to be able to hold its data
	WritersStopped bool // the user vouches that nobody writes to the source at the cutover

	CopyUsers, CopySettings bool // give the target those of the source once the checks pass
	// ScriptWatch is how long to watch the source's clients, to find the cached scripts that they use.
	ScriptWatch time.Duration

	// Accept names what may go uncopied or uncompared, as the problems name it. An element may
	// hold several names with commas between them.
	Accept []string

	// StateDir is where a run stores state for later runs: the settings that are still to be
	// restored, and which server has taken over. With "" it stores none.
	StateDir string

	// Confirm asks whether to cut over, and returns the channel for the answer. If it is nil,
	// Run stops before the cutover.
	Confirm func() <-chan bool
	// Out is told what happens. It must be safe for concurrent use.
	Out report.Printer
}

// accepts reports whether the user has accepted the gap of that name.
func (o *Options) accepts(name string) bool {
	return slices.ContainsFunc(o.Accept, func(list string) bool {
		return list == name || slices.Contains(strings.Split(list, ","), name)
	})
}

// Outcomes that scripts tell apart from other failures.
var (
	ErrDifferent = errors.New("the servers hold different data")
	ErrBusy      = errors.New("no difference found, but some keys changed too often to compare; " +
		"see --pause and --max-pause")
	ErrIncomplete = errors.New("not everything can be copied or compared")
	ErrDeclined   = errors.New("the cutover was not confirmed")
)
