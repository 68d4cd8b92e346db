package vfs

import (
	"bytes"
	"errors"
	"io"
	"path/filepath"
	"runtime"
	"sync"
	"testing"
)

// eachBlockFile runs a test on a real file and on one in memory. Block i of the file is filled with the byte i.
func eachBlockFile(t *testing.T, blocks int, test func(t *testing.T, fsys FS, f BlockFile)) {
	for name, fsys := range map[string]FS{"os": OS(t.TempDir()), "mem": NewMem()} {
		t.Run(name, func(t *testing.T) {
			f, err := fsys.OpenBlocks("blocks")
			if err != nil {
				t.Fatal(err)
			}
			defer f.Close()
			if err := f.Allocate(0, int64(blocks)*BlockSize); err != nil {
				t.Fatal(err)
			}
			block := AlignedBuffer(BlockSize)
			for i := range blocks {
				copy(block, bytes.Repeat([]byte{byte(i)}, BlockSize))
				if _, err := f.WriteAt(block, int64(i)*BlockSize); err != nil {
					t.Fatal(err)
				}
			}
			test(t, fsys, f)
		})
	}
}

func TestReadQueue(t *testing.T) {
	const blocks = 200
	eachBlockFile(t, blocks, func(t *testing.T, _ FS, f BlockFile) {
		var pending sync.WaitGroup
		q := NewReadQueue(f, func(reads []*AsyncRead) { pending.Add(-len(reads)) })
		defer q.Close()
		small := max(f.Alignment(), 512)
		large := &AsyncRead{Buf: AlignedBuffer(128 << 10)}
		beyond := &AsyncRead{Buf: AlignedBuffer(small), Off: blocks * BlockSize}
		for range 3 { // so that the slots are reused
			reads := []*AsyncRead{large, beyond}
			for i := range blocks {
				reads = append(reads, &AsyncRead{Buf: AlignedBuffer(small), Off: int64((i+1)*BlockSize - small)})
			}
			pending.Add(len(reads))
			q.Submit(reads)
			pending.Wait()
			for i, r := range reads[2:] {
				if r.Err != nil || bytes.Count(r.Buf, []byte{byte(i)}) != small {
					t.Fatalf("block %d = %x, %v, want only bytes %02x", i, r.Buf[:8], r.Err, byte(i))
				}
			}
		}
		if large.Err != nil || large.Buf[len(large.Buf)-1] != 31 {
			t.Errorf("the large read failed or does not end in 31; error: %v", large.Err)
		}
		if !errors.Is(beyond.Err, io.EOF) {
			t.Errorf("a read beyond the end = %v, want EOF", beyond.Err)
		}
	})
}

func TestDeallocateKeepsTheRest(t *testing.T) {
	const blocks = 64
	eachBlockFile(t, blocks, func(t *testing.T, fsys FS, f BlockFile) {
		if err := f.Deallocate(BlockSize, (blocks-2)*BlockSize); err != nil {
			t.Fatal(err)
		}
		last := AlignedBuffer(BlockSize)
		if _, err := f.ReadAt(last, (blocks-1)*BlockSize); err != nil || last[0] != blocks-1 {
			t.Errorf("the last block starts with %d, %v, want %d", last[0], err, blocks-1)
		}
		info, err := fsys.Stat("blocks")
		if err != nil || runtime.GOOS != "windows" && info.Mode().Perm() != 0o600 {
			t.Errorf("mode = %v, %v, want 0600", info.Mode(), err)
		}
	})
}

func TestBlocksOfAMissingFolder(t *testing.T) {
	if _, err := OS(t.TempDir()).OpenBlocks(filepath.Join("missing", "blocks")); !errors.Is(err, ErrNotExist) {
		t.Errorf("OpenBlocks = %v, want ErrNotExist", err)
	}
}
