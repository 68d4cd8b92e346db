// Package cli tests "sigrun cli" as a process. It compares it with the real valkey-cli, drives it
// through a pseudo terminal, and compares the server's Lua debugger with Valkey's.
package cli
