package repl

import (
	"fmt"
	"strings"
	"time"

	"sigrun/internal/base/invariant"
	"sigrun/internal/sys/logs"
)

// IDLength is the number of hexadecimal digits in a replication ID.
const IDLength = 40

// History identifies a node's replication stream by its current and previous replication IDs.
type History struct {
	ID string
	// PreviousID is the history from which this one branched, or "". Both are the same up
	// to the offset BranchedAt.
	PreviousID string
	BranchedAt int64
	// Shared says that the node keeps a backlog, and that its offset counts every write.
	// Without it nobody can continue this history.
	Shared bool

	first int64 // the offset at which the backlog began
}

// contains reports whether a node at this ID and offset has a prefix of our stream, judging only by the replication IDs
// and the branch point.
func (h *History) contains(id string, offset int64) bool {
	if strings.EqualFold(id, h.ID) {
		return true
	}
	return h.PreviousID != "" && strings.EqualFold(id, h.PreviousID) && offset <= h.BranchedAt
}

// core is what the parts of a node share.
type core struct {
	at       Moment
	settings Settings
	history  History
	group    group
	newID    func() string
	ownID    string // the last ID that this node has made; "" once it follows a primary
	actions  []Action
}

// do hands an action to the driver.
func (c *core) do(a Action) { c.actions = append(c.actions, a) }

func (c *core) noticef(format string, args ...any) {
	c.do(Log{Level: logs.Notice, Text: fmt.Sprintf(format, args...)})
}

func (c *core) warnf(format string, args ...any) {
	c.do(Log{Level: logs.Warning, Text: fmt.Sprintf(format, args...)})
}

func (c *core) since(t time.Duration) time.Duration { return c.at.Now - t }

// newOwnID returns a new ID. Only this node may append to that history.
func (c *core) newOwnID() string {
	c.ownID = c.newID()
	return c.ownID
}

// append adds commands that change no data to the stream.
func (c *core) append(commands string) {
	invariant.Assert(c.history.ID == c.ownID, "a node appends to the history of another")
	c.at.End += int64(len(commands))
	c.do(Append{RESP: commands})
}

// startHistory begins a shared history at the end of the stream.
func (c *core) startHistory(id string) {
	c.history = History{ID: id, Shared: true, first: c.at.End}
	c.do(SetHistory{ID: id})
}

// adoptHistory takes over the position of data that was loaded.
func (c *core) adoptHistory(id string, offset int64, db int) {
	c.at.Start, c.at.End = offset, offset
	c.at.Durable = -1
	c.do(Rebase{Offset: offset, DB: db})
	c.startHistory(id)
}

// branchHistory continues the stream under a new ID.
func (c *core) branchHistory(id string) {
	h := &c.history
	h.PreviousID = h.ID
	h.BranchedAt = c.at.End
	h.ID = id
	if h.Shared {
		c.do(SetHistory{ID: id})
	}
}

// forgetHistory frees the backlog. The data may now change without the stream.
func (c *core) forgetHistory() {
	c.history = History{ID: c.newOwnID()}
	c.do(SetHistory{})
}
