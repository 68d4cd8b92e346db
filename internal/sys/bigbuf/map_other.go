//go:build !linux

package bigbuf

// Other systems map nothing, so all buffers lie on the Go heap.

func mapPages(int) []byte           { return nil }
func remapPages([]byte, int) []byte { return nil }
func unmapPages([]byte, int)        {}
func dropPages([]byte)              {}
func mapArena() []byte              { return nil }
