package acl

import (
	"strings"

	"sigrun/internal/command"
)

// Commands is everything that rules can name: the rows of all commands and
// subcommands, each with a number that is its bit in a selector. It never changes
// after Bind.
type Commands struct {
	rows []*command.Spec
	// subs is the number of subcommands of each row. They directly follow their parent in rows.
	subs    []int
	scopes  []scope
	types   []typeAccess
	numbers map[string]int // full command name to index in rows
	ofTable []int32        // Spec.ID in the bound table to index in rows
}

// NewCommands numbers the commands in rows and their subcommands. It keeps only Sentinel's commands if sentinel is set,
// and otherwise only a data server's.
func NewCommands(rows []*command.Spec, sentinel bool) *Commands {
	c := &Commands{numbers: map[string]int{}}
	c.add(rows, sentinel)
	return c
}

func (c *Commands) add(rows []*command.Spec, sentinel bool) {
	for _, row := range rows {
		if sentinel && !row.Is(command.Sentinel) || !sentinel && row.Is(command.OnlySentinel) {
			continue
		}
		n := len(c.rows)
		c.numbers[row.Name] = n
		c.rows = append(c.rows, row)
		c.scopes = append(c.scopes, scopeOf(row))
		c.types = append(c.types, typeAccessOf(row))
		c.subs = append(c.subs, 0)
		c.add(row.Sub, sentinel)
		c.subs[n] = len(c.rows) - n - 1
	}
}

// Bind makes the commands of t checkable. A command of t without a row could never be
// allowed, so it is a bug.
func (c *Commands) Bind(t *command.Table) {
	c.ofTable = make([]int32, t.Len())
	for id := range t.Len() {
		n, known := c.numbers[t.ByID(id).Name]
		if !known {
			panic("BUG: " + t.ByID(id).Name + " is served but not among the rows of the rules")
		}
		c.ofTable[id] = int32(n)
	}
}

// find returns the number of a command or subcommand, given its full name. It ignores case. A renamed command is found
// by its original name.
func (c *Commands) find(name string) (n int, found bool) {
	n, found = c.numbers[lower(name)]
	return n, found
}

// isSub reports whether number n is a subcommand.
func (c *Commands) isSub(n int) bool { return strings.Contains(c.rows[n].Name, "|") }

// category looks up a category by name, without the @ and ignoring case. It returns 0 if there is none.
func category(name string) command.Category {
	for _, cat := range command.CategoryNames {
		if cat.Name == lower(name) {
			return cat.Category
		}
	}
	return 0
}

// InCategory lists the full names of the commands and subcommands in a category, named
// without its @. known is false if there is no such category.
func (c *Commands) InCategory(name string) (names []string, known bool) {
	cat := category(name)
	if cat == 0 {
		return nil, false
	}
	for _, row := range c.rows {
		if row.Categories&cat != 0 {
			names = append(names, row.Name)
		}
	}
	return names, true
}

// scope says which databases a user needs permission for to run a command.
type scope uint8

const (
	noDB    scope = iota
	thisDB        // the selected database
	everyDB       // all databases
	selectDB
	moveDB
	swapDB
	copyDB
	execDB // the selected database, if EXEC has conditions
)

// namedDBs are the commands that have numbers of databases among their arguments.
var namedDBs = map[string]scope{"select": selectDB, "move": moveDB, "swapdb": swapDB, "copy": copyDB}

func scopeOf(row *command.Spec) scope {
	if s, found := namedDBs[row.Name]; found {
		return s
	}
	switch {
	case row.Name == "exec":
		return execDB
	case row.Is(command.AllDBs):
		return everyDB
	case len(row.Sub) > 0:
		return noDB
	case row.Any(command.Write | command.ReadOnly), row.Categories&command.CatKeyspace != 0, hasKeys(row):
		return thisDB
	}
	return noDB
}

// hasKeys reports whether arguments of the command can be keys.
func hasKeys(row *command.Spec) bool {
	for i := range row.Keys {
		if row.Keys[i].Flags&command.KeyNotKey == 0 {
			return true
		}
	}
	return row.GetKeys != nil
}
