package searchcmd

import (
	"strings"

	"sigrun/internal/command"
	"sigrun/internal/module/search/query"
)

// explain is FT.EXPLAIN index query [option ...], and FT.EXPLAINCLI, which replies line by line.
func (f queryCommands) explain(c *command.Ctx) error {
	ix, s, err := f.parseSearch(c, nil)
	if err != nil {
		return err
	}
	root, err := s.request.Parse(ix.Schema(), c.Budget())
	if err != nil {
		return err
	}
	tree := query.Explain(root, ix.Schema(), c.Budget())
	if !c.ChargeReply(2 * len(tree)) {
		return c.Budget().Err()
	}

	if c.Spec.Name == "ft.explain" {
		c.W.BulkString(tree)
	} else {
		write(c.W, simpleStrings(strings.Split(tree, "\n")))
	}
	return nil
}
