//go:build !linux

package vfs

import "os"

func (o osFS) OpenBlocks(path string) (BlockFile, error) {
	f, err := openFile(o.resolve(path), os.O_RDWR|os.O_CREATE, 0o600)
	if err != nil {
		return nil, err
	}
	return osBlocks{osFile{f}}, nil
}

// osBlocks is an ordinary file. Direct I/O and holes are implemented only for Linux.
type osBlocks struct{ osFile }

func (osBlocks) Alignment() int                { return 1 }
func (osBlocks) Allocate(int64, int64) error   { return nil }
func (osBlocks) Deallocate(int64, int64) error { return nil }

func newKernelQueue(*ReadQueue) kernelQueue { return nil }

// DiskUsage is how many bytes of the disk a file takes.
func DiskUsage(info FileInfo) int64 { return info.Size() }
