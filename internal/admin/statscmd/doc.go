// Package statscmd implements the commands that report what the server has measured: COMMANDLOG and SLOWLOG, LATENCY,
// MEMORY, HOTKEYS, and Sigrun's own BIGKEYS, HISTORY, PREFIXES and TRACE.
package statscmd
