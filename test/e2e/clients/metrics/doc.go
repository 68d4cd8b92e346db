// Package metrics checks the text of /metrics with the Prometheus project's own parser and encoder.
package metrics
