//go:build !amd64

package crc64

func updateFast(crc uint64, p []byte) (uint64, []byte) { return crc, p }
