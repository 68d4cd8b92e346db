package vfs

import "os"

// This file is no part of the server: a test adds it to a build of its own.

var lacking = os.Getenv("SIGRUN_LACKS")

// Lacks reports whether the server is to do without a defence.
func Lacks(defence string) bool { return lacking == defence }
