// Package statscmd implements the commands that report what the server has measured: COMMANDLOG and SLOWLOG,
// LATENCY, MEMORY, and Sigrun's own HOTKEYS and BIGKEYS.
package statscmd
