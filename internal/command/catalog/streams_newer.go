package catalog

// Parts of the syntax that several commands on streams share.
const (
	deleteMode  = "[condition:(KEEPREF | DELREF | ACKED)]"
	trimMode    = deleteMode + " {since 8.2.0}"
	countedIDs  = "IDS=ids:(numids:int id ...)"
	replyLimits = "[MAXCOUNT=maxcount:int {since 8.10.0}] [MAXSIZE=maxsize:int {since 8.10.0}]"
)

// newerStreamRows are the commands on streams that Valkey 9.1 does not have.
var newerStreamRows = rows{
	{
		Name: "xackdel", Arity: -6, Since: "9.2.0",
		Flags: write | fast, Categories: catStream,
		Keys:       keys(at(1, rw|update|remove)),
		Summary:    "Acknowledges entries for a consumer group, and removes them from the stream.",
		Complexity: "O(G) per entry for G groups",
		Syntax:     "key:key group " + deleteMode + " " + countedIDs,
	},
	{
		Name: "xcfgset", Arity: -2, Since: "8.6.0",
		Flags: write | fast, Categories: catStream, Parts: allParts,
		Keys:       keys(at(1, rw|update)),
		Summary:    "Sets how long and how many messages a stream remembers of each idempotent producer.",
		Complexity: "O(N) for N messages that the stream forgets",
		Syntax:     "key:key [IDMP-DURATION=idmp-duration:int] [IDMP-MAXSIZE=idmp-maxsize:int]",
	},
	{
		Name: "xdelex", Arity: -5, Since: "9.2.0",
		Flags: write | fast, Categories: catStream,
		Keys:       keys(at(1, rw|remove)),
		Summary:    "Removes entries of a stream, with regard to its consumer groups.",
		Complexity: "O(G) per entry for G groups",
		Syntax:     "key:key " + deleteMode + " " + countedIDs,
	},
	{
		Name: "xidmprecord", Arity: 5, Since: "8.6.2",
		Flags: write | denyOOM | fast, Categories: catStream,
		Keys:       keys(at(1, rw|update)),
		Summary:    "Records which entry a producer's message has become. Used in the append-only file.",
		Complexity: "O(log(N)) for N messages that the stream remembers",
		Syntax:     "key:key pid iid stream-id",
	},
	{
		Name: "xnack", Arity: -7, Since: "8.8.0",
		Flags: write | fast | mayAddData, Categories: catStream, Parts: namedParts,
		Keys:       keys(at(1, rw|update)),
		Summary:    "Gives pending entries back to their group, so that any consumer can claim them at once.",
		Complexity: "O(log(N)) per entry for N pending entries in the group",
		Syntax:     "key:key group mode:(SILENT | FAIL | FATAL) " + countedIDs + " [RETRYCOUNT=count:int] [FORCE]",
	},
}
