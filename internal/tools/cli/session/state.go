package session

import (
	"strconv"
	"strings"

	"sigrun/internal/net/client"
	"sigrun/internal/net/resp"
)

// State is what the commands so far have done to a connection.
type State struct {
	DB        int
	InMulti   bool
	Debugging bool // the Lua debugger takes the commands

	dbBeforeMulti int
	watching      bool
	resp3         bool
	debugMode     string // "yes" or "sync" if the next EVAL starts the debugger
	subscriptions map[subscription]bool
}

// subscription is a channel or a pattern, and the command that subscribes to it.
type subscription struct{ command, name string }

// Subscribed reports whether messages may arrive.
func (st *State) Subscribed() bool { return len(st.subscriptions) > 0 }

func (st *State) transacting() bool { return st.InMulti || st.watching }

// Is reports whether command starts with the words of one of the names, in any case.
func Is(command []string, names ...string) bool {
	for _, name := range names {
		first, second, two := strings.Cut(name, " ")
		if len(command) > 0 && strings.EqualFold(command[0], first) && (!two || Is(command[1:], second)) {
			return true
		}
	}
	return false
}

// track notes the effect of a command that got the reply r.
func (s *Session) track(command []string, r client.Reply) error {
	st := &s.State
	switch name := strings.ToLower(command[0]); {
	case st.InMulti && (name == "exec" || name == "discard" && r.Err == nil):
		st.InMulti, st.watching = false, false
		if r.Kind != resp.Array {
			s.selected(st.dbBeforeMulti)
		}
	case r.Err != nil:
	case name == "select":
		db, _ := strconv.Atoi(command[len(command)-1])
		s.selected(db)
	case name == "reset":
		*st = State{}
		s.selected(0)
		s.remember("", "")
	case st.InMulti: // the command is only queued
	case name == "multi":
		st.InMulti, st.dbBeforeMulti = true, st.DB
	case name == "watch", name == "unwatch":
		st.watching = name == "watch"
	case name == "auth":
		return s.loggedIn(command[1:])
	case name == "hello":
		return s.greeted(command, r)
	case Is(command, "script debug yes", "script debug sync"):
		st.debugMode = strings.ToLower(command[2])
	case Is(command, "script debug"):
		st.debugMode = ""
	}
	return nil
}

func (s *Session) selected(db int) { s.State.DB, s.Endpoint.DB = db, db }

// remember keeps a person's login and protocol for later connections.
func (s *Session) remember(user, password string) {
	if s.Person != nil {
		s.Endpoint.User, s.Endpoint.Password, s.Endpoint.RESP3 = user, password, s.State.resp3
	}
}

func (s *Session) greeted(hello []string, r client.Reply) error {
	s.State.resp3 = r.Kind == resp.Map
	for i := 2; i+2 < len(hello); i += 2 {
		if Is(hello[i:], "auth") {
			return s.loggedIn(hello[i+1 : i+3])
		}
	}
	s.remember(s.Endpoint.User, s.Endpoint.Password)
	return nil
}

// loggedIn selects the database that the server refused before the login.
func (s *Session) loggedIn(credentials []string) error {
	switch len(credentials) {
	case 1:
		s.remember("", credentials[0])
	case 2:
		s.remember(credentials[0], credentials[1])
	}
	if s.State.DB == s.Endpoint.DB {
		return nil
	}
	err := s.prepare("SELECT", strconv.Itoa(s.Endpoint.DB))
	if err == nil {
		s.State.DB = s.Endpoint.DB
	}
	return err
}
