package clustercmd

import (
	"strings"

	"sigrun/internal/cluster/migration"
	"sigrun/internal/cluster/slots"
	"sigrun/internal/cluster/topology"
	"sigrun/internal/command"
	"sigrun/internal/exec"
	"sigrun/internal/exec/session"
)

// syncSlots is CLUSTER SYNCSLOTS, the messages of package migration.
func syncSlots(s *slots.Service, c *command.Ctx) error {
	from := exec.SessionOf(c)
	switch word := strings.ToUpper(string(c.Arg(2))); {
	case from.Is(session.SlotImport):
		s.Received(exec.WorldOf(c), from, word)
	case word == "ESTABLISH" && from.Is(session.Internal):
		return track(s, c)
	case word == "ESTABLISH":
		return establish(s, c)
	case word == "FINISH":
		return finish(s, c)
	case from.Is(session.Internal): // ignore: a Valkey target forwards all of the source's messages to its replicas
	case word == "CAPA":
		if c.Nested() { // CAPA normally has no reply, but EXEC needs one for each command
			c.W.OK()
		}
	case migration.IsMessage(word):
		return errorf("CLUSTER SYNCSLOTS %s should only be used by slot migration clients", word)
	default:
		return command.ErrSyntax
	}
	return nil
}

// parseName reads the name of a job or node.
func parseName(a *command.Args) string {
	name := a.Next()
	if len(name) != migration.NameLength {
		a.Fail(command.ErrSyntax)
	}
	return string(name)
}

// importRequest is ESTABLISH [SOURCE id] NAME name SLOTSRANGE first last [first last ...], in any order.
type importRequest struct {
	source, name string
	ranges       migration.Ranges
}

// parseEstablish parses CLUSTER SYNCSLOTS ESTABLISH. Unless v is nil, it checks the source and the slots against v.
func parseEstablish(c *command.Ctx, v *topology.View) (req importRequest, err error) {
	a := c.Args(3)
	for a.More() {
		switch {
		case req.source == "" && a.Option("source"):
			req.source = parseName(&a)
			if v != nil {
				a.Fail(checkSource(v, req.source))
			}
		case req.name == "" && a.Option("name"):
			req.name = parseName(&a)
		case req.ranges == nil && a.Flag("slotsrange"):
			req.ranges, _ = parseRanges(c, &a, v)
		default:
			a.Fail(command.ErrSyntax)
		}
	}

	lacksSource := v != nil && req.source == ""
	if lacksSource || req.name == "" || req.ranges == nil {
		a.Fail(command.ErrSyntax)
	}
	return req, a.Err()
}

func checkSource(v *topology.View, id string) error {
	switch v.Nodes[id] {
	case nil:
		return errorf("Target node does not know the source node")
	case v.Myself:
		return errorf("Source node is target node itself")
	}
	return nil
}

// establish handles CLUSTER SYNCSLOTS ESTABLISH from a migration's source, and dedicates the connection to the import.
func establish(s *slots.Service, c *command.Ctx) error {
	if err := migration.CheckReady(s.View()); err != nil {
		return asReply(err)
	}
	req, err := parseEstablish(c, s.View())
	if err != nil {
		return err
	}
	if err := s.CheckImport(req.source, req.ranges.Set()); err != nil {
		return asReply(err)
	}
	from := exec.SessionOf(c)
	if c.Nested() || from.Link != nil || from.Is(session.Muted) {
		return errorf("A slot migration needs a connection of its own")
	}
	s.Import(exec.WorldOf(c), from, req.name, req.source, req.ranges)
	return nil
}

// track handles CLUSTER SYNCSLOTS ESTABLISH from the primary or the AOF. It does not check who owns the slots, because
// that may have changed since the command first ran.
func track(s *slots.Service, c *command.Ctx) error {
	req, err := parseEstablish(c, nil)
	if err == nil {
		s.Step(exec.WorldOf(c), func(m *migration.Machine) { m.Track(req.name, req.ranges) })
	}
	return err
}

// finish is CLUSTER SYNCSLOTS FINISH STATE success|failed NAME name [MESSAGE text]. It is accepted only from the
// primary or the AOF.
func finish(s *slots.Service, c *command.Ctx) error {
	var result migration.State
	var name, why string
	a := c.Args(3)
	for a.More() {
		switch {
		case result == "" && a.Option("state"):
			result = migration.State(strings.ToLower(string(a.Next())))
		case name == "" && a.Option("name"):
			name = parseName(&a)
		case why == "" && a.Option("message"):
			why = string(a.Next())
		default:
			a.Fail(command.ErrSyntax)
		}
	}

	validResult := result == migration.Success || result == migration.Failed
	switch {
	case a.Err() != nil || name == "" || !validResult:
		return command.ErrSyntax
	case !exec.SessionOf(c).Is(session.Internal):
		return errorf("No such slot migration job")
	}
	s.Step(exec.WorldOf(c), func(m *migration.Machine) { m.Untrack(name, result, why) })
	return nil
}
