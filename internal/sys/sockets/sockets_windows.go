package sockets

import "syscall"

const errRefused = syscall.Errno(10061) // WSAECONNREFUSED

func tryWrite(uintptr, []byte) int { return 0 }

func atEnd(uintptr) bool { return false }
