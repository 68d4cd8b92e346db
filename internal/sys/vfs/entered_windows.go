package vfs

func markEntered() {}

// Entered is always false, because Windows cannot lock a directory.
func Entered(string) bool { return false }
