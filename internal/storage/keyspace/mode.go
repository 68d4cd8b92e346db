package keyspace

// Mode says on whose behalf a Txn works, and so how its lookups treat expiry and access times. It is a set of flags.
type Mode uint8

// Client is the mode of a client's command, and of a new Txn: a key expires by this server's clock.
const Client Mode = 0

const (
	// Replay is for data from a primary or a file, which decides when a key expires or is evicted. Lookups find the
	// expired keys that KeepExpired has kept.
	Replay Mode = 1 << iota
	// Import is the mode for hash slots that are being imported or erased, and so are hidden. No key counts as expired.
	Import
	// NoTouch keeps lookups from changing access times (CLIENT NO-TOUCH).
	NoTouch
	restoring // see Txn.Restore
)

func (t *Txn) in(mode Mode) bool { return t.mode&mode != 0 }

// Result is what a command has done in a Txn.
type Result struct {
	Changes int   // number of changes, as save points count them; expiry and eviction are not among them
	Decoded int64 // the work on compressed values, as the number of bytes that could have been decoded instead
}

// Begin starts a request or a job with an empty Result. The mode holds until End or the next Begin, also for the
// commands that a script or EXEC runs.
func (t *Txn) Begin(mode Mode) { t.mode, t.result = mode, Result{} }

// End returns t to the mode Client, for the owner's work between requests.
func (t *Txn) End() { t.mode = Client }

// TakeResult returns what t has done since Begin or the last TakeResult. Call it after each command. It ends the
// command's use of compressed values (see decoded.go), which invalidates its Objects.
func (t *Txn) TakeResult() Result {
	if t.decoded.any {
		t.endDecoded()
	}
	result := t.result
	t.result = Result{}
	return result
}

// Changes returns the number of changes that the running command has made so far.
func (t *Txn) Changes() int { return t.result.Changes }

// AddChanges adds n to Result.Changes. Storing or deleting a key counts as one change by itself.
func (t *Txn) AddChanges(n int) { t.result.Changes += n }

// Uncounted calls f, whose changes are not those of the running command and must not cause it to be propagated.
func (t *Txn) Uncounted(f func()) {
	changes := t.result.Changes
	f()
	t.result.Changes = changes
}
