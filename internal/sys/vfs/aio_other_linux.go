//go:build !amd64 && !arm64

package vfs

func newKernelQueue(*ReadQueue) kernelQueue { return nil }
