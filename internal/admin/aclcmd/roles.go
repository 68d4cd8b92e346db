package aclcmd

import (
	"sigrun/internal/command"
	"sigrun/internal/exec"
	"sigrun/internal/memory/budget"
	"sigrun/internal/telemetry/history"
)

// ACL SETROLE rolename [rule ...]

func setRole(c *command.Ctx) error {
	us, name, rules := usersOf(c), string(c.Argv[2]), texts(c.Argv[3:])
	if lacksMemory(c, us.Role(name) == nil, rules) {
		return budget.ErrMemory
	}
	role, err := us.EditRole(name, rules)
	if err != nil {
		return command.ReplyError("ERR " + err.Error())
	}
	us.PutRole(role)
	exec.WorldOf(c).ACLChanged()
	exec.NoteEvent(c, history.ACLChange, "roles changed")
	c.W.OK()
	return nil
}

// ACL DELROLE rolename [rolename ...]

func delRole(c *command.Ctx) error {
	us, names := usersOf(c), texts(c.Argv[2:])
	if err := us.CheckUnassigned(names); err != nil {
		return command.ReplyError("ERR " + err.Error())
	}
	var deleted int64
	for _, name := range names {
		if us.DeleteRole(name) {
			deleted++
		}
	}
	exec.NoteEvent(c, history.ACLChange, "roles changed")
	c.W.Int(deleted)
	return nil
}

// ACL GETROLE rolename

func getRole(c *command.Ctx) error {
	us, name := usersOf(c), string(c.Argv[2])
	role := us.Role(name)
	if role == nil {
		c.W.Null()
		return nil
	}
	c.W.Map(6)
	writeParts(c, role.Parts())
	c.W.BulkString("users")
	return writeStrings(c, us.Holders(name))
}

// ACL ROLES

func roles(c *command.Ctx) error { return writeStrings(c, usersOf(c).RoleNames()) }
