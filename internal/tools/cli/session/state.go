package session

import (
	"strconv"
	"strings"

	"sigrun/internal/net/client"
	"sigrun/internal/net/resp"
	"sigrun/internal/tools/shared/syntax"
)

// State is what the commands so far have done to a connection.
type State struct {
	DB        int
	InMulti   bool
	Debugging bool // the Lua debugger takes the commands

	refused       refusals // of the login at Connect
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

func (st *State) inTransaction() bool { return st.InMulti || st.watching }

// track notes the effect of a command that got the reply r.
func (s *Session) track(command []string, r client.Reply) error {
	st := &s.State
	name := strings.ToLower(command[0])

	// EXEC ends a transaction even if it fails. A SELECT in it counts only if the commands have run.
	endsMulti := name == "exec" || name == "discard" && r.Err == nil
	if st.InMulti && endsMulti {
		st.InMulti, st.watching = false, false
		if r.Kind != resp.Array {
			s.setDB(st.dbBeforeMulti)
		}
		return nil
	}

	switch {
	case r.Err != nil && IsLogin(command) && s.Interactive:
		return ErrReported // the commands after it must not run
	case r.Err != nil:
	case name == "select":
		db, _ := strconv.Atoi(command[len(command)-1])
		s.setDB(db)
		s.noteSuccess("SELECT")
	case name == "reset":
		*st = State{}
		s.setDB(0)
		s.refused = nil
		s.Endpoint.User, s.Endpoint.Password, s.Endpoint.RESP3 = "", "", false
	case st.InMulti: // the command is only queued
	case name == "multi":
		st.InMulti = true
		st.dbBeforeMulti = st.DB
	case name == "watch", name == "unwatch":
		st.watching = name == "watch"
	case name == "auth":
		return s.afterLogin(command)
	case name == "hello":
		if len(command) > 1 { // a bare HELLO only asks
			s.Endpoint.RESP3 = r.Kind == resp.Map
			st.resp3 = s.Endpoint.RESP3
			return s.afterLogin(command)
		}
	case syntax.Is(command, "script debug yes", "script debug sync"):
		st.debugMode = strings.ToLower(command[2])
	case syntax.Is(command, "script debug"):
		st.debugMode = ""
	}
	return nil
}

// setDB notes the database of this connection, and of later ones.
func (s *Session) setDB(db int) {
	s.State.DB = db
	s.Endpoint.DB = db
}
