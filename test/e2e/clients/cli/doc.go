// Package cli tests "sigrun cli" as a process. It compares it with the real valkey-cli on generated input, drives it
// through a pseudo terminal, and compares the server's Lua debugger with Valkey's. The comparisons with fixed input lie
// beside the cli's packages, as recordings.
package cli
