package session

import (
	"context"
	"strings"

	"sigrun/internal/net/client"
)

// redirection is an error reply that names another server.
type redirection struct {
	error
	slot, addr string // REDIRECT has no slot
	ask        bool
}

// parseRedirection recognizes "MOVED slot address", "ASK slot address" and "REDIRECT address".
func parseRedirection(r client.Reply) (to redirection, ok bool) {
	if r.Err == nil {
		return to, false
	}
	switch words := strings.Fields(r.Err.Error()); {
	case len(words) == 3 && (words[0] == "MOVED" || words[0] == "ASK"):
		return redirection{error: r.Err, slot: words[1], addr: words[2], ask: words[0] == "ASK"}, true
	case len(words) == 2 && words[0] == "REDIRECT":
		return redirection{error: r.Err, addr: words[1]}, true
	}
	return to, false
}

// follow connects to the server that a redirection names. Later commands go there too.
func (s *Session) follow(ctx context.Context, to redirection) error {
	s.Endpoint = s.Endpoint.At(to.addr)
	switch {
	case !s.Interactive:
	case to.slot == "":
		s.Printf("-> Redirected to the primary at %s\n", s.address())
	default:
		s.Printf("-> Redirected to slot [%s] located at %s\n", to.slot, s.address())
	}
	if err := s.Connect(ctx); err != nil || !to.ask {
		return err
	}
	return s.runQuietly("ASKING")
}
