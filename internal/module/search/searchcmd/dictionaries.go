package searchcmd

import (
	"slices"

	"sigrun/internal/command"
)

// errNoDictionaryAccess refuses a user whose key patterns do not match the name of a dictionary.
const errNoDictionaryAccess = command.ReplyError("NOPERM No permissions to access a dictionary")

// dictAdd is FT.DICTADD dict term ...
func (f indexCommands) dictAdd(c *command.Ctx) error {
	if !c.MayUseKey(c.Arg(1), true) {
		return errNoDictionaryAccess
	}
	dictionaries, words := &f.svc.Dictionaries, c.Argv[2:]
	growth := dictionaries.Named(c.Arg(1)).Growth(words)
	if err := c.CheckCommon(growth); err != nil {
		return err
	}
	if !c.Budget().Keep(growth) {
		return c.Budget().Err()
	}
	dict := dictionaries.Open(c.Tx, string(c.Arg(1)))
	return counted(c, dictionaries.Add(dict, words))
}

// counted replies with a number of changes. If there are any, the command goes into the feed.
func counted(c *command.Ctx, changes int) error {
	c.Tx.AddChanges(changes)
	c.W.Int(int64(changes))
	return nil
}

// dictDel is FT.DICTDEL dict term ...
func (f indexCommands) dictDel(c *command.Ctx) error {
	if !c.MayUseKey(c.Arg(1), true) {
		return errNoDictionaryAccess
	}
	dict := f.svc.Dictionaries.Named(c.Arg(1))
	if dict == nil {
		return counted(c, 0)
	}
	return counted(c, f.svc.Dictionaries.Delete(dict, c.Argv[2:]))
}

// dictDump is FT.DICTDUMP dict.
func (f indexCommands) dictDump(c *command.Ctx) error {
	if !c.MayUseKey(c.Arg(1), false) {
		return errNoDictionaryAccess
	}
	dict := f.svc.Dictionaries.Named(c.Arg(1))
	if dict == nil {
		c.W.Set(0)
		return nil
	}
	if !c.Budget().Take(sortedBytes * dict.Len()) {
		return c.Budget().Err()
	}
	c.W.Set(dict.Len())
	for _, word := range slices.Sorted(dict.Words()) {
		c.W.BulkString(word)
	}
	return nil
}
