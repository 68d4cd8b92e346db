package main

import (
	"errors"
	"fmt"
	"strings"
	"sync"

	"sigrun/internal/module/builtin"
	"sigrun/internal/sys/logs"
)

// startReport keeps the last warnings of the start. If the start fails they go to the
// terminal, where the log may not.
type startReport struct {
	log *logs.Logger

	mu       sync.Mutex
	warnings []string
	ended    bool
}

const reportLines = 20

func (r *startReport) logf(level logs.Level, format string, args ...any) {
	r.log.Logf(level, format, args...)
	if level != logs.Warning {
		return
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	if !r.ended {
		r.warnings = append(r.warnings, fmt.Sprintf(format, args...)+"\n")
		r.warnings = r.warnings[max(len(r.warnings)-reportLines, 0):]
	}
}

// end returns the warnings, one per line, and keeps no further ones.
func (r *startReport) end() string {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.ended = true
	return strings.Join(r.warnings, "")
}

// checkRenames returns a check for the rename-command lines in their order. The server would refuse a wrong one too,
// but could not say which line it was.
func checkRenames() func(from, to string) error {
	changed := map[string]bool{} // whether a name exists after the earlier lines
	exists := func(name string) bool {
		if is, ok := changed[name]; ok {
			return is
		}
		for _, row := range builtin.Commands() {
			if row.Name == name {
				return true
			}
		}
		return false
	}
	return func(from, to string) error {
		from, to = strings.ToLower(from), strings.ToLower(to)
		switch {
		case !exists(from):
			return errors.New("No such command in rename-command")
		case exists(to):
			return errors.New("Target command name already exists")
		}
		changed[from] = false
		changed[to] = to != ""
		return nil
	}
}
