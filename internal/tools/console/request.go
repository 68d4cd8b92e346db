package console

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"io"
	"net/http"
	"strings"
	"time"

	"sigrun/internal/tools/console/keys"
	"sigrun/internal/tools/console/policy"
	"sigrun/internal/tools/shared/gateway"
)

// The headers of a request. The token does not go into Authorization, which a proxy in front may need for itself.
const (
	sessionHeader = "Sigrun-Session"
	activeHeader  = "Sigrun-Active"  // the user has done something since the last request
	confirmHeader = "Sigrun-Confirm" // the name of a node, as the user has typed it
)

const (
	maxLoginBody = 8 << 10
	maxBody      = 16 << 20
	maxTokens    = 500_000 // of JSON; each takes far more memory than its bytes in the body
	bodyTimeout  = 30 * time.Second
)

// request is a call of the API.
type request struct {
	console  *Console
	session  *session        // nil for a login
	ctx      context.Context // ends when the browser gives up or the session ends
	http     *http.Request
	response http.ResponseWriter
}

// failure is an error with its own status, and a code that the page acts on.
type failure struct {
	status        int
	code, message string
}

// Error implements error.
func (f *failure) Error() string { return f.message }

// endpoint returns what to send as JSON, or streamed.
type endpoint func(r *request) (any, error)

// streamed is the result of an endpoint that has written its own response.
type streamed struct{}

// withJSON makes an endpoint of a function that takes the request's body.
func withJSON[In any](f func(*request, In) (any, error)) endpoint {
	return func(r *request) (any, error) {
		limit := int64(maxBody)
		if r.session == nil {
			limit = maxLoginBody
		}
		// Only after the end of the body does net/http notice a browser that gives up.
		body, err := io.ReadAll(http.MaxBytesReader(r.response, r.http.Body, limit))
		var in In
		if err := cmp.Or(err, unmarshalBounded(body, &in)); err != nil {
			return nil, &failure{http.StatusBadRequest, "request", "The request is malformed: " + err.Error()}
		}
		// The server's ReadTimeout must not end a command that blocks.
		_ = http.NewResponseController(r.response).SetReadDeadline(time.Time{})
		return f(r, in)
	}
}

// unmarshalBounded is json.Unmarshal for a body of less than maxTokens.
func unmarshalBounded(body []byte, into any) error {
	tokens := json.NewDecoder(bytes.NewReader(body))
	tokens.UseNumber() // otherwise a number that overflows would end the count early
	for range maxTokens {
		if _, err := tokens.Token(); err != nil {
			return json.Unmarshal(body, into)
		}
	}
	return errors.New("it has too many parts")
}

// signedIn makes an endpoint need a session.
func signedIn(next endpoint) endpoint {
	return func(r *request) (any, error) {
		now := r.console.Clock.Mono()
		s := r.console.sessions.find(r.http.Header.Get(sessionHeader), now)
		if s == nil || s.identity != "" && s.identity != r.console.identityOf(r.http) {
			return nil, loginFailed("Your session has ended.")
		}
		if r.http.Header.Get(activeHeader) != "" {
			s.active.Store(now)
		}
		ctx, cancel := context.WithCancel(r.ctx)
		defer cancel()
		defer context.AfterFunc(s.ctx, cancel)()
		r.session, r.ctx = s, ctx
		if err := s.enter(ctx); err != nil {
			return nil, err
		}
		defer s.leave()
		result, err := next(r)
		if s.gateway.Revoked() {
			s.end()
			return result, loginFailed("The server requires a password, or no longer accepts yours.")
		}
		return result, err
	}
}

func (c *Console) serveAPI(e endpoint) http.HandlerFunc {
	return func(w http.ResponseWriter, h *http.Request) {
		result, err := e(&request{console: c, ctx: h.Context(), http: h, response: w})
		if _, done := result.(streamed); done {
			return
		}
		status := http.StatusOK
		if err != nil {
			status, result = describeError(err)
		}
		w.Header().Set("Content-Type", "application/json")
		w.WriteHeader(status)
		_ = json.NewEncoder(w).Encode(result) // fails only if the browser has disconnected
	}
}

func describeError(err error) (status int, body map[string]any) {
	if f, ok := errors.AsType[*failure](err); ok {
		return f.status, map[string]any{"code": f.code, "message": f.message}
	}
	if r, ok := errors.AsType[*policy.Refusal](err); ok {
		return http.StatusForbidden, map[string]any{"code": r.Code, "message": r.Message + "."}
	}
	if c, ok := errors.AsType[*keys.Conflict](err); ok {
		return http.StatusConflict, map[string]any{"code": "conflict", "message": c.Message, "found": c.Found}
	}
	// Not 502, whose body a proxy in front may replace.
	return http.StatusFailedDependency, map[string]any{"code": "server", "message": err.Error()}
}

// caller describes the request to the policy, for commands that go to a node.
func (r *request) caller(node string) policy.Caller {
	s := r.session
	return policy.Caller{
		User: s.User, Password: s.Password, Owner: s.owner, ReadOnly: r.console.ReadOnly,
		Unlocked:  r.console.Clock.Mono() < s.unlockedUntil.Load(),
		Confirmed: strings.TrimSpace(r.http.Header.Get(confirmHeader)) == cmp.Or(node, s.gateway.Seed()),
	}
}

// check applies the policy to all commands, before any of them is sent.
func (r *request) check(node string, commands ...gateway.Command) error {
	caller := r.caller(node)
	for _, command := range commands {
		if len(command) == 0 {
			return &failure{http.StatusBadRequest, "request", "A command is missing."}
		}
		if err := caller.Check(command); err != nil {
			return err
		}
	}
	return nil
}
