package console

import (
	"net/http"
	"slices"
	"strings"
	"sync"

	"sigrun/internal/base/clock"
	"sigrun/internal/tools/shared/report"
)

// backupTask runs one backup or verification at a time, and keeps the status of the latest. It is safe for concurrent
// use. The zero value is idle.
type backupTask struct {
	mu     sync.Mutex
	status backupTaskStatus
	done   chan struct{} // closed when the latest task has ended; nil before the first
}

type backupTaskStatus struct {
	Title    string   `json:"title"`
	State    string   `json:"state"`   // running, done or failed; "" before the first task
	Message  string   `json:"message"` // the latest progress, the result or the error
	Warnings []string `json:"warnings"`
}

// start calls work in a goroutine, or fails if a task is running.
func (t *backupTask) start(title string, work func() error) error {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.status.State == "running" {
		return &failure{http.StatusConflict, "busy", "Another backup or verification is still running."}
	}
	t.status = backupTaskStatus{Title: title, State: "running"}
	t.done = make(chan struct{})
	go func() { t.finish(work()) }()
	return nil
}

func (t *backupTask) finish(err error) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.status.State = "done"
	if err != nil {
		t.status.State, t.status.Message = "failed", err.Error()
	}
	close(t.done)
}

// printer returns where a task reports to.
func (t *backupTask) printer(c clock.Clock) report.Printer {
	return report.Printer{Out: t, Err: t, Clock: c}
}

// Write receives one line from the printer.
func (t *backupTask) Write(line []byte) (int, error) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if text := strings.TrimSpace(string(line)); strings.HasPrefix(text, "warning:") {
		t.status.Warnings = append(t.status.Warnings, text)
	} else {
		t.status.Message = text
	}
	return len(line), nil
}

func (t *backupTask) current() backupTaskStatus {
	t.mu.Lock()
	defer t.mu.Unlock()
	status := t.status
	status.Warnings = slices.Clone(status.Warnings)
	return status
}

// wait returns when the latest task has ended.
func (t *backupTask) wait() {
	t.mu.Lock()
	done := t.done
	t.mu.Unlock()
	if done != nil {
		<-done
	}
}
