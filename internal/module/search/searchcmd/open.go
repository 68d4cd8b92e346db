package searchcmd

import (
	"sigrun/internal/command"
	"sigrun/internal/module/search"
)

// Programs look for these words, in these two spellings.
const (
	errUnknownIndex = command.ReplyError("Unknown Index name")
	errUnknownName  = command.ReplyError("Unknown index name")
)

// open opens the index in the first argument.
func (f *family) open(c *command.Ctx, unknown error) (*search.Index, error) {
	if f.svc.Find(c.Tx.DB(), c.Arg(1)) == nil {
		return nil, unknown
	}
	return f.svc.Open(c, c.Arg(1))
}
