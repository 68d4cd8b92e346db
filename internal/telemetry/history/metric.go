package history

// Metric is a figure that the history keeps.
type Metric int

// The metrics. Those before Clients are rates per second, and the others gauges.
const (
	Reads Metric = iota
	Writes
	OtherCommands
	Errors
	Hits
	Misses
	Expired
	Evicted
	Connections
	Rejected
	NetIn
	NetOut
	CPU // percent of one core, so an Activity counts it in hundredths of a second

	Clients
	Blocked
	Keys
	Memory
	MemoryData
	MemoryClients
	MemoryFeed
	MemoryResident
	BusiestLoop // percent of one core
	P50
	P99

	Metrics // the number of metrics
)

// Names are the metrics as HISTORY METRICS calls them.
var Names = [Metrics]string{
	Reads: "reads", Writes: "writes", OtherCommands: "other", Errors: "errors", Hits: "hits", Misses: "misses",
	Expired: "expired", Evicted: "evicted", Connections: "connections", Rejected: "rejected",
	NetIn: "net-in", NetOut: "net-out", CPU: "cpu", Clients: "clients", Blocked: "blocked", Keys: "keys",
	Memory: "memory", MemoryData: "memory-data", MemoryClients: "memory-clients", MemoryFeed: "memory-replication",
	MemoryResident: "memory-resident", BusiestLoop: "busiest-loop", P50: "p50-usec", P99: "p99-usec",
}

func (m Metric) isRate() bool { return m < Clients }

// Sample describes the interval since the sample before it.
type Sample struct {
	Time   int64            // end of the interval, in Unix seconds
	Values [Metrics]float32 // a percentile is NaN if no command was timed
}
