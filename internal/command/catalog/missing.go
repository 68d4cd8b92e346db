package catalog

import (
	"slices"
	"strings"
)

// Gap describes commands that Redis or Valkey has and Sigrun lacks.
type Gap struct {
	// Commands holds lower-case names, separated by spaces. A command's name also covers its subcommands.
	Commands string
	Advice   string // what to use instead, in Markdown; may be empty
}

// gaps lists what Sigrun lacks. ACL rules may name these commands, and the compatibility table shows the advice.
var gaps = []Gap{
	// Redis 8.4 to 8.12
	{"cluster|migration", "Use `CLUSTER MIGRATESLOTS`, or `sigrun cli --cluster reshard`."},
	{"himport", "Use `HSET`."},
	{"backup", "Use `BGSAVE`, or `sigrun cli --rdb`."},
	{"bless", "Use a `volatile-*` policy, and give such keys no expiry."},
	{"bitconvert bitrangeintarray bitroarop", "Use ordinary bitmaps."},
	{
		"saddex sexpire sexpireat sexpiretime spersist spexpire spexpireat spexpiretime spttl sttl",
		"Use a hash, with `HEXPIRE`.",
	},

	// Valkey 9.2
	{"acl|digest", "Use `ACL LIST`."},

	// The modules' deprecated and internal commands
	{"ft.add ft.safeadd ft.del ft.get ft.mget ft.drop ft.synadd ft.debug ft._debug _ft.debug", ""},
}

// GapWith returns the Gap that has a command or subcommand. name is its full name, in lower case.
func GapWith(name string) (g Gap, found bool) {
	container, _, _ := strings.Cut(name, "|")
	for _, g := range gaps {
		if names := strings.Fields(g.Commands); slices.Contains(names, name) || slices.Contains(names, container) {
			return g, true
		}
	}
	return Gap{}, false
}
