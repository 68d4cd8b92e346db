// Package stats counts what the server does: calls and time per command, errors
// per code, and the logs of slow and large commands.
package stats

import "strings"

// Command holds one worker's statistics for one command.
type Command struct {
	Calls    uint64
	Nanos    uint64
	Rejected uint64 // calls refused before execution
	Failed   uint64 // calls that ran and returned an error
}

// Add adds o to c.
func (c *Command) Add(o Command) {
	c.Calls += o.Calls
	c.Nanos += o.Nanos
	c.Rejected += o.Rejected
	c.Failed += o.Failed
}

// IsZero reports whether nothing has been counted.
func (c *Command) IsZero() bool { return c.Calls|c.Nanos|c.Rejected|c.Failed == 0 }

// Errors counts error replies by their code. The zero value is ready.
type Errors struct {
	byCode map[string]uint64
	Total  uint64
}

// Once there are maxCodes distinct error codes, new codes from scripts are counted under overflowCode. At twice that
// number, all new codes are.
const (
	maxCodes     = 128
	overflowCode = "ERRORSTATS_OVERFLOW"
)

// Count counts an error reply given its text without the leading minus.
func (e *Errors) Count(text string) { e.count(text, false) }

// CountCustom counts an error reply whose code a script has chosen. Such codes have a lower limit; see maxCodes.
func (e *Errors) CountCustom(text string) { e.count(text, true) }

func (e *Errors) count(text string, custom bool) {
	e.Total++
	const longestCode = 30 // as in Valkey
	code, _, hasCode := strings.Cut(text, " ")
	if !hasCode || len(code) > longestCode {
		code = "ERR"
	}
	if custom {
		code = strings.Clone(code) // or the map would keep all of a script's text alive
	}
	if e.byCode == nil {
		e.byCode = map[string]uint64{}
	}
	full := custom && len(e.byCode) >= maxCodes || len(e.byCode) >= 2*maxCodes
	if full && e.byCode[code] == 0 {
		code = overflowCode
	}
	e.byCode[code]++
}

// AddTo adds the counts to sum.
func (e *Errors) AddTo(sum map[string]uint64) {
	for code, n := range e.byCode {
		sum[code] += n
	}
}

// Reset sets all counts to zero.
func (e *Errors) Reset() { *e = Errors{} }
