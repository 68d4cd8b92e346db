package vfs

import "io"

// BelongsToAnotherUser is false: new files inherit their permissions from the directory, whoever creates them.
func BelongsToAnotherUser(FileInfo) bool { return false }

// HandOver does nothing, for the same reason.
func HandOver(io.Writer, FileInfo) error { return nil }
