package session

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"sigrun/internal/net/client"
	"sigrun/internal/tools/shared/syntax"
)

// AUTH, HELLO and SELECT decide as whom and in which database later commands run. When one of them fails, the
// connection goes on with what it had before, so the next command would reach data that it was not meant for. The
// session therefore sends no other command until one with the same name has succeeded.

// ErrNeedlessPassword is the ErrReported for a server that has no password. It may be another server than was meant.
var ErrNeedlessPassword = fmt.Errorf("%w: the server has no password", ErrReported)

// IsLogin reports whether a command is AUTH, HELLO or SELECT.
func IsLogin(command []string) bool { return syntax.Is(command, "auth", "hello", "select") }

// refusals is a set of the names of such commands.
type refusals map[string]bool

func (r *refusals) add(command []string) {
	if *r == nil {
		*r = refusals{}
	}
	(*r)[strings.ToUpper(command[0])] = true
}

// NoteFailure records that a command of the input did not succeed. A person sees that at once, and the prompt shows
// where the next command will run.
func (s *Session) NoteFailure(command []string) {
	if IsLogin(command) && s.Person == nil {
		s.refused.add(command)
	}
}

func (s *Session) noteSuccess(name string) {
	delete(s.refused, name)
	delete(s.State.refused, name)
}

// Refused returns the name of a failed AUTH, HELLO or SELECT that keeps other commands from being sent, or "".
func (s *Session) Refused() string {
	names := slices.AppendSeq(slices.Collect(maps.Keys(s.refused)), maps.Keys(s.State.refused))
	if len(names) == 0 {
		return ""
	}
	return slices.Min(names)
}

// admit returns why a command must not be sent, or nil.
func (s *Session) admit(ctx context.Context, command []string) error {
	if IsLogin(command) && s.State.InMulti {
		if err := Rehearse(ctx, s.Endpoint, command); err != nil {
			return Fatal{err}
		}
	}
	if name := s.Refused(); name != "" && !IsLogin(command) && !syntax.Is(command, "reset") {
		return Fatal{fmt.Errorf("The command was not sent, because %s has failed.", name)}
	}
	return nil
}

// Rehearse tries AUTH, HELLO or SELECT on a connection of its own. It is for where the real reply would come too late,
// as in a transaction, which goes on after an error.
func Rehearse(ctx context.Context, e client.Endpoint, command []string) error {
	e.RESP3 = false // the server may not speak it
	c, err := e.Connect(ctx)
	if err == nil {
		defer c.Close()
		defer context.AfterFunc(ctx, c.Close)()
		_, err = c.Do(command...)
	}
	if err != nil {
		return fmt.Errorf("%s was not sent, because it failed in a trial: %w", strings.ToUpper(command[0]), err)
	}
	return nil
}

// Credentials returns the user and the password in an AUTH or a HELLO. ok is false if the command has none.
func Credentials(command []string) (user, password string, ok bool) {
	switch {
	case syntax.Is(command, "auth") && len(command) == 2:
		return "", command[1], true
	case syntax.Is(command, "auth") && len(command) == 3:
		return command[1], command[2], true
	case syntax.Is(command, "hello"):
		for i := 2; i+2 < len(command); i += 2 {
			if syntax.Is(command[i:], "auth") {
				return command[i+1], command[i+2], true
			}
		}
	}
	return "", "", false
}

// logIn runs some of the commands of Endpoint.Login, up to the first that fails.
func (s *Session) logIn(commands [][]string) error {
	for _, command := range commands {
		err := s.runQuietly(command...)
		mayStayInRESP2 := command[0] == "HELLO" && s.OptionalRESP3 && s.Conn != nil
		if err != nil && !mayStayInRESP2 {
			if s.Conn != nil {
				s.State.refused.add(command)
			}
			return err
		}
		delete(s.State.refused, command[0])
		if command[0] == "SELECT" {
			s.State.DB = s.Endpoint.DB
		}
	}
	return nil
}

// afterLogin notes an AUTH or a HELLO that has succeeded, also for later connections. If the server has refused the
// login of the options, it catches up on the rest of that.
func (s *Session) afterLogin(command []string) error {
	unfinished := len(s.State.refused) > 0
	s.noteSuccess(strings.ToUpper(command[0]))
	user, password, ok := Credentials(command)
	if !ok {
		return nil
	}
	s.noteSuccess("AUTH")
	s.Endpoint.User, s.Endpoint.Password = user, password
	if !unfinished {
		return nil
	}
	rest := client.Endpoint{DB: s.Endpoint.DB, RESP3: s.Endpoint.RESP3}
	return s.logIn(rest.Login())
}

// unlessRefused drops the error of a Connect whose login was refused, and leaves it to admit what may be sent then.
func (s *Session) unlessRefused(err error) error {
	if errors.Is(err, ErrReported) && s.Conn != nil {
		return nil
	}
	return err
}
