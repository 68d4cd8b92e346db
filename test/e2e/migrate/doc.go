// Package migrate tests "sigrun migrate" between real Valkey and Sigrun processes, under writes.
package migrate
