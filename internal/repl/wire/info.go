package wire

import (
	"math"
	"strconv"
	"strings"
	"time"
)

// Role is an instance's role, spelled as in the protocol.
type Role string

// The values of Role.
const (
	Primary  Role = "master"
	Replica  Role = "slave"
	Sentinel Role = "sentinel"
)

// DefaultPriority is the priority of a server that has not named one.
const DefaultPriority = 100

// Info is what matters for failovers in a server's INFO.
type Info struct {
	RunID    string
	Role     Role // "" if the text names none
	Loading  bool
	Keys     int64
	Replicas []Listed

	NeedsReplicas bool // min-replicas-to-write is in effect

	History         string // the replication ID
	PreviousHistory string
	BranchedAt      int64 // the last offset that the two histories share
	Offset          int64
	FailoverState   string // "" if the server has no FAILOVER command

	// Only a replica reports these.
	Follows     Addr
	LinkUp      bool
	LinkDownFor time.Duration // negative if the link was never up
	Applied     int64         // slave_repl_offset
	Priority    int64
	Hidden      bool // replica-announced no
}

// Listed is a replica as its primary sees it.
type Listed struct {
	Addr
	Online bool
}

// FailingOver reports whether a FAILOVER command is running.
func (i *Info) FailingOver() bool { return i.FailoverState != "" && i.FailoverState != "no-failover" }

// Succeeds reports whether this server was promoted from other's history: its previous replication ID is other's
// current one.
func (i *Info) Succeeds(other *Info) bool {
	return other.History != "" && i.PreviousHistory == other.History
}

// Has reports whether this server is known to have a history up to an offset.
func (i *Info) Has(history string, offset int64) bool {
	inPresent := i.History == history && i.Offset >= offset
	inPrevious := i.PreviousHistory == history && i.BranchedAt >= offset
	return history != "" && (inPresent || inPrevious)
}

// ParseInfo reads the reply to INFO. It skips what it does not understand.
func ParseInfo(text string) Info {
	i := Info{Priority: DefaultPriority}
	for line := range strings.Lines(text) {
		name, value, _ := strings.Cut(strings.TrimSpace(line), ":")
		i.set(name, value)
	}
	return i
}

func (i *Info) set(name, value string) {
	switch name {
	case "run_id":
		i.RunID = value
	case "role":
		i.Role = Role(value)
	case "loading":
		i.Loading = value == "1"
	case "min_slaves_good_slaves":
		i.NeedsReplicas = true
	case "master_replid":
		i.History = value
	case "master_replid2":
		i.PreviousHistory = value
	case "second_repl_offset":
		i.BranchedAt = number(value) - 1
	case "master_repl_offset":
		i.Offset = number(value)
	case "master_failover_state":
		i.FailoverState = value
	case "master_host":
		i.Follows.Host = value
	case "master_port":
		i.Follows.Port = int(number(value))
	case "master_link_status":
		i.LinkUp = value == "up"
	case "master_link_down_since_seconds":
		i.LinkDownFor = time.Duration(min(number(value), math.MaxInt32)) * time.Second
	case "slave_repl_offset":
		i.Applied = number(value)
	case "slave_priority":
		i.Priority = number(value)
	case "replica_announced":
		i.Hidden = value == "0"
	default:
		switch strings.TrimRight(name, "0123456789") {
		case "db":
			i.Keys += number(part(value, "keys="))
		case "slave":
			i.addReplica(value)
		}
	}
}

// addReplica reads "ip=a,port=1,state=online,...", or the old form "a,1,online".
func (i *Info) addReplica(value string) {
	host, port, state := part(value, "ip="), part(value, "port="), part(value, "state=")
	if old := strings.Split(value, ","); host == "" && len(old) == 3 {
		host, port, state = old[0], old[1], old[2]
	}
	if a, ok := ParseAddr(host, port); ok && a.Port != 0 { // a backup tool has no port
		i.Replicas = append(i.Replicas, Listed{a, state == "online"})
	}
}

// part finds a value in a list such as "a=1,b=2".
func part(list, prefix string) string {
	for item := range strings.SplitSeq(list, ",") {
		if value, ok := strings.CutPrefix(item, prefix); ok {
			return value
		}
	}
	return ""
}

func number(s string) int64 {
	n, _ := strconv.ParseInt(s, 10, 64)
	return n
}
