// Package cmdline tests what the commands of Sigrun's own tools have in common: errors, JSON, signals and completion.
package cmdline
