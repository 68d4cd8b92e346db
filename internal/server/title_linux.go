package server

import (
	"fmt"
	"io"
	"sync"

	"sigrun/internal/base/num"
	"sigrun/internal/sys/vfs"
)

// titleMu guards the memory that shows the title.
var titleMu sync.Mutex

// setTitle overwrites the arguments of the process with text. A longer text runs on into the
// environment, which follows them in memory and where Linux looks for the rest. It writes through
// /proc/self/mem.
func setTitle(text string) error {
	titleMu.Lock()
	defer titleMu.Unlock()
	from, to, err := titleMemory()
	if err != nil {
		return err
	}
	f, err := vfs.OS("").OpenFile("/proc/self/mem", vfs.Write, 0)
	if err != nil {
		return err
	}
	defer f.Close()
	if _, err := f.Seek(from, io.SeekStart); err != nil {
		return err
	}
	memory := make([]byte, to-from)
	copy(memory[:len(memory)-1], text) // leave a terminating NUL
	_, err = f.Write(memory)
	return err
}

// titleMemory returns the address range of the process's arguments and environment.
func titleMemory() (from, to int64, err error) {
	const path = "/proc/self/stat"
	fields, err := statFields(path)
	if err != nil {
		return 0, 0, err
	}
	const argStart, envEnd, most = 45, 48, 4 << 20
	if len(fields) > envEnd {
		from, _ = num.ParseInt(fields[argStart])
		to, _ = num.ParseInt(fields[envEnd])
	}
	if from <= 0 || to <= from || to-from > most {
		return 0, 0, fmt.Errorf("%s does not contain the address of the arguments", path)
	}
	return from, to, nil
}
