//go:build unix

package logs

import (
	"log/syslog"
	"sync"
)

// facilities are the values of syslog-facility, in their order.
var facilities = [...]syslog.Priority{
	syslog.LOG_USER, syslog.LOG_LOCAL0, syslog.LOG_LOCAL1, syslog.LOG_LOCAL2, syslog.LOG_LOCAL3,
	syslog.LOG_LOCAL4, syslog.LOG_LOCAL5, syslog.LOG_LOCAL6, syslog.LOG_LOCAL7,
}

// Syslog returns a function for Options.Syslog. facility is the index of the syslog-facility value. It connects lazily,
// because the syslog daemon may start after the server, or never.
func Syslog(facility int, ident string) (func(l Level, message string), error) {
	var mu sync.Mutex
	var write map[Level]func(string) error // nil until there is a connection
	return func(l Level, message string) {
		mu.Lock()
		defer mu.Unlock()
		if write == nil {
			w, err := syslog.New(facilities[facility]|syslog.LOG_NOTICE, ident)
			if err != nil {
				return
			}
			write = map[Level]func(string) error{Debug: w.Debug, Verbose: w.Info, Notice: w.Notice, Warning: w.Warning}
		}
		_ = write[l](message) // package syslog reconnects by itself
	}, nil
}
