package vfs

// BelongsToAnotherUser is false: new files inherit their permissions from the directory, whoever creates them.
func BelongsToAnotherUser(FileInfo) bool { return false }
