package metrics

import (
	"bytes"
	"net/url"
	"runtime/pprof"
	"runtime/trace"
	"strconv"
	"strings"
	"time"

	"sigrun/internal/base/clock"
)

// Source is the server that is looked into. Its methods are called by several
// goroutines, but Report by one at a time.
type Source interface {
	// Report gathers the data of one scrape. It may wait for running commands.
	Report() *Report
	// Ready says why the server can't serve clients now, or nil.
	Ready() error
	// Profiling reports whether /debug/pprof is there.
	Profiling() bool
}

// answer finds out what is asked for.
func (s *Server) answer(u *url.URL) answer {
	switch u.Path {
	case "/metrics":
		return s.metrics()
	case "/healthz", "/livez":
		// That the process answers at all is what is asked. A long command, or data
		// that is being loaded, is no reason to end it.
		return say(200, "ok")
	case "/readyz":
		if err := s.src.Ready(); err != nil {
			return say(503, err.Error())
		}
		return say(200, "ok")
	}
	if name, ok := strings.CutPrefix(u.Path, "/debug/pprof/"); ok {
		return s.profile(name, u.Query())
	}
	return say(404, "not found: try /metrics, /healthz, /readyz or /debug/pprof/")
}

func say(status int, text string) answer { return answer{status: status, body: []byte(text + "\n")} }

// reportPause is how long a report is good for further requests: commands wait for a
// moment while one is gathered, and anybody may ask.
const reportPause = 100 * time.Millisecond

// reportWait is how long a request waits for a report that is being gathered for another.
// A script may keep that for ever, and requests go on coming.
const reportWait = 5 * time.Second

// metrics answers one at a time.
func (s *Server) metrics() answer {
	late := clock.NewTimer(reportWait)
	defer late.Stop()
	select {
	case s.gathering <- struct{}{}:
	case <-late.C:
		return say(503, "a command has kept the server busy for too long")
	case <-s.quit:
		return say(503, "the server is shutting down")
	}
	defer func() { <-s.gathering }()
	if s.report == nil || time.Duration(clock.Real.Mono()-s.gathered) >= reportPause {
		s.report = Append(nil, s.src.Report())
		s.gathered = clock.Real.Mono()
	}
	return answer{kind: "text/plain; version=0.0.4; charset=utf-8", body: s.report}
}

// The default and the longest duration of a profile.
const (
	profileTime = 30 * time.Second
	profileMost = 5 * time.Minute
)

// profile has the paths and parameters of net/http/pprof, which tools know.
func (s *Server) profile(name string, query url.Values) answer {
	if !s.src.Profiling() {
		return say(403, "profiles are off: CONFIG SET metrics-pprof yes")
	}
	s.profiling.Lock()
	defer s.profiling.Unlock()
	var b bytes.Buffer
	var err error
	switch name {
	case "":
		for _, p := range pprof.Profiles() {
			b.WriteString(p.Name() + " " + strconv.Itoa(p.Count()) + "\n")
		}
		b.WriteString("profile\ntrace\n")
		return answer{body: b.Bytes()}
	case "profile":
		if err = pprof.StartCPUProfile(&b); err == nil {
			s.rest(seconds(query, profileTime))
			pprof.StopCPUProfile()
		}
	case "trace":
		if err = trace.Start(&b); err == nil {
			s.rest(seconds(query, time.Second))
			trace.Stop()
		}
	default:
		p := pprof.Lookup(name)
		if p == nil {
			return say(404, "there is no such profile")
		}
		level, _ := strconv.Atoi(query.Get("debug"))
		err = p.WriteTo(&b, level)
		if level > 0 && err == nil {
			return answer{body: b.Bytes()}
		}
	}
	if err != nil {
		return say(503, err.Error())
	}
	return answer{kind: "application/octet-stream", body: b.Bytes()}
}

// rest waits so long, or until Close.
func (s *Server) rest(d time.Duration) {
	over := make(chan struct{})
	defer clock.AfterFunc(clock.Real, d, func() { close(over) })()
	select {
	case <-over:
	case <-s.quit:
	}
}

// seconds is the parameter of that name, or usual without one.
func seconds(query url.Values, usual time.Duration) time.Duration {
	n, err := strconv.Atoi(query.Get("seconds"))
	if err != nil || n <= 0 {
		return usual
	}
	return min(time.Duration(n)*time.Second, profileMost)
}
