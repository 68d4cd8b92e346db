// Package monitoring tests the shipped alerts and the dashboard with a real Prometheus that scrapes real servers.
// It runs only on Linux, where a test can make the writes of another process fail.
package monitoring
