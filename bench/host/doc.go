// Package host pins processes to cores, and reads their CPU time and memory from Linux.
package host
