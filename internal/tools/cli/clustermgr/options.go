package clustermgr

// Options are the --cluster-* options. Start from [Defaults].
type Options struct {
	Yes, Verbose bool

	Replicas  int    // create: for each primary
	AsReplica bool   // add-node
	PrimaryID string // add-node: whose replica; "" to choose

	From, To               string // reshard: node IDs. import: From is an address
	FromUser, FromPassword string // import
	Copy                   bool   // import: leave the keys at the source
	Slots                  int    // reshard: how many

	Weights            []string // rebalance: ID=weight, where a unique prefix of an ID will do
	Threshold          float64  // rebalance: the imbalance to tolerate, in percent
	UseEmpty, Simulate bool     // rebalance

	Atomic   bool // move slots with CLUSTER MIGRATESLOTS
	Replace  bool // overwrite keys that the target already has
	Timeout  int  // of one MIGRATE, in milliseconds
	Pipeline int  // keys in one MIGRATE

	SearchOwners, FixUnreachable bool // check and fix
	OnlyPrimaries, OnlyReplicas  bool // call
}

// Defaults returns the options of a command line that gives none.
func Defaults() Options { return Options{Threshold: 2, Timeout: 60000, Pipeline: 10} }
