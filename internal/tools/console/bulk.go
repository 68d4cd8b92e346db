package console

import (
	"bufio"
	"context"
	"encoding/json"
	"errors"
	"io"
	"net/http"
	"slices"
	"sync"
	"time"

	"sigrun/internal/tools/console/policy"
	"sigrun/internal/tools/shared/bulk"
	"sigrun/internal/tools/shared/gateway"
)

// A bulk job runs inside one request, so it ends when the tab closes. That request streams the file of an import or an
// export, and the console stores neither. The page gets progress and the outcome from bulkStatus.

const (
	maxBulkRequest = 64 << 10 // bytes, excluding the uploaded file
	maxBulkValue   = 64 << 20
)

// bulkRequest is the first line of the body. The file to check or to import follows it.
type bulkRequest struct {
	bulk.Selection
	ID      string // chosen by the page, for bulkStatus
	Action  string
	Seconds int64 // for expire
	Replace bool  // for import
}

// bulkAction is an operation, with what the policy needs to know about it.
type bulkAction struct {
	command  string
	destroys bool // the user must type the node's name
	run      func() error
}

func (r *request) runBulk() (any, error) {
	body := bufio.NewReaderSize(r.http.Body, maxBulkRequest)
	line, _ := body.ReadSlice('\n') // a partial line is not valid JSON
	var in bulkRequest
	if err := json.Unmarshal(line, &in); err != nil {
		return nil, &failure{http.StatusBadRequest, "request", "The request is malformed: " + err.Error()}
	}
	ctx, stop := context.WithCancel(r.ctx)
	defer stop()
	job := &bulk.Job{Selection: in.Selection, MaxValue: maxBulkValue}
	action, known := map[string]bulkAction{
		"count":  {"SCAN", false, func() error { return job.Count(ctx) }},
		"export": {"DUMP", false, func() error { return job.Export(ctx, r.response) }},
		"check":  {"PING", false, func() error { return job.Check(ctx, body) }},
		"delete": {"UNLINK", true, func() error { return job.Delete(ctx) }},
		"expire": {"EXPIRE", true, func() error { return job.Expire(ctx, in.Seconds) }},
		"import": {"RESTORE", in.Replace, func() error { return job.Import(ctx, body, in.Replace) }},
	}[in.Action]
	if !known {
		return nil, &failure{http.StatusBadRequest, "request", "The action is unknown."}
	}
	if err := r.check(in.Node, gateway.Command{action.command}); err != nil {
		return nil, err
	}
	if action.destroys && !r.caller(in.Node).Confirmed {
		return nil, &policy.Refusal{Code: policy.Unconfirmed, Message: "Type the name of the node to confirm"}
	}

	publish, isNew := r.session.bulkJobs.add(in.ID, stop)
	if !isNew { // a browser repeats a request whose connection closes during the upload
		return nil, &failure{http.StatusConflict, "", "The connection to the console was interrupted."}
	}
	r.beginLongTransfer()
	lastBeat := r.console.Clock.Mono()
	job.Progress = func() {
		publish(bulkStatus{Report: job.Report.Clone()})
		if now := r.console.Clock.Mono(); now.Sub(lastBeat) >= gateway.Recheck {
			lastBeat = now
			r.heartbeat(in.Action, stop)
		}
	}
	var err error
	if job.Server, err = r.session.gateway.Endpoint(ctx, in.Node); err == nil {
		err = action.run()
	}
	outcome := bulkStatus{Report: job.Report, Ended: true, Stopped: errors.Is(err, context.Canceled)}
	if err != nil && !outcome.Stopped {
		outcome.Error = err.Error()
	}
	publish(outcome)
	return streamed{}, nil
}

// beginLongTransfer lets a request read its body for as long as it needs, and stream its response.
func (r *request) beginLongTransfer() {
	r.beginAttachment()
	r.response.Header().Set("Connection", "close")     // a job that stops leaves a part of the body unread
	r.response.Header().Set("X-Accel-Buffering", "no") // for nginx
	_ = http.NewResponseController(r.response).SetReadDeadline(time.Time{})
}

// heartbeat sends a space, which JSON ignores, so that a proxy does not end a silent response. It calls stop if the
// server no longer accepts the session's credentials.
func (r *request) heartbeat(action string, stop func()) {
	isUpload := action == "check" || action == "import" // a response would end the upload
	if !isUpload {
		_, _ = io.WriteString(r.response, " ") // if the browser has gone, r.ctx ends
		_ = http.NewResponseController(r.response).Flush()
	}
	if err := r.session.gateway.Verify(r.ctx, ""); errors.Is(err, gateway.ErrRevoked) {
		stop()
	}
}

type bulkStatusRequest struct {
	ID   string
	Stop bool
}

type bulkStatus struct {
	bulk.Report
	Ended   bool   `json:"ended"`
	Stopped bool   `json:"stopped"` // unless Ended, the job is finishing its last batch
	Error   string `json:"error"`
}

// bulkStatus returns the status of a job, or null if the job has not begun.
func (r *request) bulkStatus(in bulkStatusRequest) (any, error) {
	job, found := r.session.bulkJobs.find(in.ID)
	if !found {
		return nil, nil
	}
	if in.Stop {
		job.stop()
		job.status.Stopped = job.status.Stopped || !job.status.Ended
	}
	return job.status, nil
}

// bulkJobs is the running and recent jobs of a session. It is safe for concurrent use. The zero value is empty.
type bulkJobs struct {
	mu   sync.Mutex
	jobs []*bulkJob // the oldest first
}

type bulkJob struct {
	id     string
	stop   func()
	status bulkStatus
}

// add registers a job, and returns the function that updates its status. It rejects an ID that it knows.
func (all *bulkJobs) add(id string, stop func()) (publish func(bulkStatus), isNew bool) {
	all.mu.Lock()
	defer all.mu.Unlock()
	if slices.ContainsFunc(all.jobs, func(j *bulkJob) bool { return j.id == id }) {
		return nil, false
	}
	oldestEnded := slices.IndexFunc(all.jobs, func(j *bulkJob) bool { return j.status.Ended })
	if oldestEnded >= 0 && len(all.jobs) >= maxRequests {
		all.jobs = slices.Delete(all.jobs, oldestEnded, oldestEnded+1)
	}
	job := &bulkJob{id: id, stop: stop}
	all.jobs = append(all.jobs, job)
	return func(status bulkStatus) {
		all.mu.Lock()
		defer all.mu.Unlock()
		job.status = status
	}, true
}

// find returns a copy of the job with an ID.
func (all *bulkJobs) find(id string) (bulkJob, bool) {
	all.mu.Lock()
	defer all.mu.Unlock()
	for _, job := range all.jobs {
		if job.id == id {
			return *job, true
		}
	}
	return bulkJob{}, false
}
