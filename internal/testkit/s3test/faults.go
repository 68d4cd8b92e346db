package s3test

import (
	"maps"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"sync/atomic"
)

// Fault replies in place of the server. It may call answer, which carries out the request and returns the right reply.
type Fault func(w http.ResponseWriter, r *http.Request, answer func() *httptest.ResponseRecorder)

// rule says which requests meet a fault.
type rule struct {
	operation, part string
	fault           Fault
}

// Inject gives a fault the requests for an operation whose keys contain part, until end is called. The operation ""
// stands for all. If several faults match, the earliest gets the request.
func (s *Server) Inject(operation, part string, f Fault) (end func()) {
	s.mu.Lock()
	defer s.mu.Unlock()
	added := &rule{operation, part, f}
	s.rules = append(s.rules, added)
	return func() {
		s.mu.Lock()
		defer s.mu.Unlock()
		s.rules = slices.DeleteFunc(s.rules, func(r *rule) bool { return r == added })
	}
}

// faultFor notes a request, and returns what becomes of it.
func (s *Server) faultFor(op operation, r request) Fault {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.counts[op.name]++
	s.signer = r.signer
	for _, rule := range s.rules {
		if (rule.operation == "" || rule.operation == op.name) && strings.Contains(r.key, rule.part) {
			return rule.fault
		}
	}
	return Pass
}

// These are frequent refusals.
var (
	Deny     = Refuse(http.StatusForbidden, "AccessDenied")
	SlowDown = Refuse(http.StatusServiceUnavailable, "SlowDown")
)

// Refuse replies with an error. CompleteMultipartUpload may do that with the status 200.
func Refuse(status int, code string) Fault {
	return func(w http.ResponseWriter, _ *http.Request, _ func() *httptest.ResponseRecorder) {
		refuse(w, status, code)
	}
}

// Pass is no fault.
func Pass(w http.ResponseWriter, _ *http.Request, answer func() *httptest.ResponseRecorder) {
	whole := answer()
	send(w, whole, whole.Body.Len())
}

// LoseReply carries out the request, and closes the connection without a word.
func LoseReply(_ http.ResponseWriter, _ *http.Request, answer func() *httptest.ResponseRecorder) {
	answer()
	panic(http.ErrAbortHandler)
}

// Break closes the connection after at most so many bytes of the reply's body.
func Break(bytes int) Fault {
	return func(w http.ResponseWriter, _ *http.Request, answer func() *httptest.ResponseRecorder) {
		send(w, answer(), bytes)
		panic(http.ErrAbortHandler)
	}
}

// Stall falls silent after at most so many bytes of the reply's body, until the client leaves.
func Stall(bytes int) Fault {
	return func(w http.ResponseWriter, r *http.Request, answer func() *httptest.ResponseRecorder) {
		send(w, answer(), bytes)
		<-r.Context().Done()
	}
}

// InTurn gives each of the faults one request, and lets the later ones pass.
func InTurn(faults ...Fault) Fault {
	var requests atomic.Int64
	return func(w http.ResponseWriter, r *http.Request, answer func() *httptest.ResponseRecorder) {
		fault := Pass
		if i := int(requests.Add(1)) - 1; i < len(faults) {
			fault = faults[i]
		}
		fault(w, r, answer)
	}
}

// send sends the head of a reply, and at most so many bytes of its body.
func send(w http.ResponseWriter, reply *httptest.ResponseRecorder, bytes int) {
	maps.Copy(w.Header(), reply.Header())
	w.WriteHeader(reply.Code)
	_, _ = w.Write(reply.Body.Bytes()[:min(bytes, reply.Body.Len())]) // the client may have gone
	w.(http.Flusher).Flush()
}
