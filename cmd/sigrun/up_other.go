//go:build !linux

package main

import "syscall"

// endWithParent needs Linux. Elsewhere, children outlive a parent that is killed.
func endWithParent() *syscall.SysProcAttr { return nil }
