package debugcmd

import (
	"fmt"

	"sigrun/internal/command"
	"sigrun/internal/config"
	"sigrun/internal/datatype/list"
	"sigrun/internal/datatype/list/quicklist"
	"sigrun/internal/storage/value"
	"sigrun/internal/sys/logs"
)

// nodesOf returns the ql_* fields of DEBUG OBJECT for a quicklist, or "" for other values. ql_compressed reflects the
// setting, not whether any node is actually compressed.
func nodesOf(o value.Object, fast bool) string {
	if !list.Is(o) {
		return ""
	}
	l := list.Of(o)
	q, ok := l.Quick()
	if !ok {
		return ""
	}
	compressed := 0
	if q.Compress() != 0 {
		compressed = 1
	}
	text := fmt.Sprintf(" ql_nodes:%d ql_avg_node:%.2f ql_listpack_max:%d ql_compressed:%d",
		q.Nodes(), float64(q.Len())/float64(q.Nodes()), q.Fill(), compressed)
	if !fast {
		text += fmt.Sprintf(" ql_uncompressed_size:%d", q.Data())
	}
	return text
}

// DEBUG LISTPACK key

func listPack(d *debugger, c *command.Ctx) error {
	o, err := lookupValue(c, c.Arg(2))
	switch {
	case err != nil:
		return err
	case o.Class().Encoding(o) != "listpack":
		return command.ReplyError("ERR Not a listpack encoded object.")
	}
	d.Logf(logs.Notice, "A %s in a listpack whose block has %d bytes", o.Class().Name, o.Class().Outside(o))
	c.W.SimpleString("Listpack structure printed on stdout")
	return nil
}

// DEBUG QUICKLIST key [0|1]

func quickList(d *debugger, c *command.Ctx) error {
	o, err := lookupValue(c, c.Arg(2))
	if err != nil {
		return err
	}
	var q quicklist.List
	ok := list.Is(o)
	if ok {
		l := list.Of(o)
		q, ok = l.Quick()
	}
	if !ok {
		return command.ReplyError("ERR Not a quicklist encoded object.")
	}
	d.Logf(logs.Notice, "A list of %d elements in blocks of %d bytes:%s", q.Len(), q.Size(), nodesOf(o, false))
	if len(c.Argv) > 3 && string(c.Arg(3)) == "1" {
		q.EachNode(func(b []byte, plain bool) { d.Logf(logs.Notice, "A node of %d bytes, plain: %v", len(b), plain) })
	}
	c.W.SimpleString("Quicklist structure printed on stdout")
	return nil
}

// DEBUG QUICKLIST-PACKED-THRESHOLD size

// maxThreshold is the exclusive upper bound of DEBUG QUICKLIST-PACKED-THRESHOLD, in bytes.
const maxThreshold = 4 << 30

// packedThreshold sets the size in bytes from which a list element gets a node of its own. 0 restores the default.
func packedThreshold(_ *debugger, c *command.Ctx) error {
	n, ok := config.ParseSize(string(c.Arg(2)))
	if !ok || n >= maxThreshold {
		return command.ReplyError("ERR argument must be a memory value bigger than 1 and smaller than 4gb")
	}
	quicklist.SetLargeFrom(int64(n))
	c.W.OK()
	return nil
}
