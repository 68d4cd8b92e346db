package servercmd

import (
	"errors"

	"sigrun/internal/base/num"
	"sigrun/internal/command"
)

// COMMAND GETKEYS command [arg ...]
// COMMAND GETKEYSANDFLAGS command [arg ...]

// Errors about the command that was passed to COMMAND GETKEYS.
const (
	errNoSuchCommand = command.ReplyError("ERR Invalid command specified")
	errKeyless       = command.ReplyError("ERR The command has no key arguments")
	errWrongNumber   = command.ReplyError("ERR Invalid number of arguments specified for command")
	errNoKeysFound   = command.ReplyError("ERR Invalid arguments specified for command")
)

// getKeys replies with the keys of a command line.
func (a introspector) getKeys(c *command.Ctx) error {
	c.HideFrom(3) // the command does not run, so it cannot mark its own secrets
	argv := c.Argv[2:]
	keys, err := a.find(argv)
	if err != nil {
		return err
	}
	c.W.Array(len(keys))
	for _, k := range keys {
		c.W.Bulk(argv[k.Index])
	}
	return nil
}

// getKeysAndFlags replies with the keys of a command line and what the command
// does with each.
func (a introspector) getKeysAndFlags(c *command.Ctx) error {
	c.HideFrom(3)
	argv := c.Argv[2:]
	keys, err := a.find(argv)
	if err != nil {
		return err
	}
	c.W.Array(len(keys))
	for _, k := range keys {
		c.W.Array(2)
		c.W.Bulk(argv[k.Index])
		writeKeyFlags(c.W, k.Flags)
	}
	return nil
}

// find returns the key positions in argv for COMMAND GETKEYS. It fails if a required key is missing.
func (a introspector) find(argv [][]byte) ([]command.KeyPos, error) {
	s := command.Select(a.table().Lookup(argv[0]), argv)
	switch {
	case s == nil:
		return nil, errNoSuchCommand
	case !hasKeys(s):
		return nil, errKeyless
	case !s.ArityOK(len(argv)):
		return nil, errWrongNumber
	}
	keys, err := s.AppendKeys(argv, nil)
	switch {
	case err == nil && len(keys) > 0 && !missingRequiredKey(s, argv):
		return keys, nil
	case errors.Is(err, command.ErrNoKeys):
		return nil, errKeyless
	case s.Is(command.NoMandatoryKeys):
		return nil, nil
	}
	return nil, errNoKeysFound
}

// hasKeys reports whether the command s can have key arguments.
func hasKeys(s *command.Spec) bool {
	if s.GetKeys != nil {
		return true
	}
	for i := range s.Keys {
		if s.Keys[i].Flags&command.KeyNotKey == 0 {
			return true
		}
	}
	return false
}

// missingRequiredKey reports whether argv has no key for one of the required key specs of s. Key specs that begin at a
// keyword are optional.
func missingRequiredKey(s *command.Spec, argv [][]byte) bool {
	for i := range s.Keys {
		k := &s.Keys[i]
		if k.Search != command.SearchIndex {
			continue
		}
		if k.Pos >= len(argv) {
			return true
		}
		if k.Find == command.FindKeyNum {
			if n, _ := num.ParseInt(argv[k.Pos+k.NumIdx]); n < 1 {
				return true
			}
		}
	}
	return false
}
