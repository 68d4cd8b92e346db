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

// Source is the server whose metrics are served. Its methods may be called concurrently, but only one Report runs at a
// time.
type Source interface {
	// Report gathers the data of one scrape. It may wait for running commands.
	Report() *Report
	// Ready says why the server can't serve clients now, or nil.
	Ready() error
	// Profiling reports whether /debug/pprof is enabled.
	Profiling() bool
}

// answer routes a request by its path, and returns the response.
func (s *Server) answer(u *url.URL) answer {
	switch u.Path {
	case "/metrics":
		return s.metrics()
	case "/healthz", "/livez":
		// Liveness only means that the process responds. A slow command, or loading data, is no reason to restart it.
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

// reportCacheTime is how long a report is cached. Gathering one briefly blocks commands, and scraping needs no
// authentication.
const reportCacheTime = 100 * time.Millisecond

// reportWait is how long a request waits while another one gathers a report. A script can block gathering indefinitely,
// and requests must not pile up.
const reportWait = 5 * time.Second

// metrics serves /metrics. Only one request gathers a report at a time.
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
	if s.report == nil || clock.Real.Mono().Sub(s.gathered) >= reportCacheTime {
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

// profile serves /debug/pprof/, with the same paths and parameters as net/http/pprof.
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

// rest sleeps for d, or until Close.
func (s *Server) rest(d time.Duration) {
	over := make(chan struct{})
	defer clock.AfterFunc(clock.Real, d, func() { close(over) })()
	select {
	case <-over:
	case <-s.quit:
	}
}

// seconds returns the query parameter "seconds", capped at profileMost, or usual if it is missing or invalid.
func seconds(query url.Values, usual time.Duration) time.Duration {
	n, err := strconv.Atoi(query.Get("seconds"))
	if err != nil || n <= 0 {
		return usual
	}
	return min(time.Duration(n)*time.Second, profileMost)
}
