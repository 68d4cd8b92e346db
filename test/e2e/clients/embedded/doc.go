// Package embedded tests client libraries with a server that runs in their own process.
package embedded
