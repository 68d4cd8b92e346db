package sim

import (
	"maps"
	"slices"
)

// Disk holds named files. The zero value is empty and has unlimited room.
type Disk struct {
	files   map[string]*file
	limited bool
	room    int // bytes, if limited
}

type file struct {
	data   []byte
	synced int
}

func (d *Disk) open(name string) *file {
	if d.files == nil {
		d.files = map[string]*file{}
	}
	if d.files[name] == nil {
		d.files[name] = &file{}
	}
	return d.files[name]
}

// Fill leaves room for only so many more bytes, until Free.
func (d *Disk) Fill(room int) { d.limited, d.room = true, room }

// Free undoes Fill.
func (d *Disk) Free() { d.limited = false }

// Fits reports whether there is room for size more bytes.
func (d *Disk) Fits(size int) bool { return !d.limited || size <= d.room }

// Read returns a copy of a file. A missing file is empty.
func (d *Disk) Read(name string) []byte { return slices.Clone(d.open(name).data) }

// Append adds as much of b to a file as fits, and returns how many bytes that was.
func (d *Disk) Append(name string, b []byte) int {
	if !d.Fits(len(b)) {
		b = b[:d.room]
	}
	f := d.open(name)
	f.data = append(f.data, b...)
	d.room -= len(b)
	return len(b)
}

// Sync makes a file survive a power cut.
func (d *Disk) Sync(name string) {
	f := d.open(name)
	f.synced = len(f.data)
}

// Replace sets the content of a file atomically and durably. If b does not fit, it changes
// nothing and returns false.
func (d *Disk) Replace(name string, b []byte) bool {
	if !d.Fits(len(b)) {
		return false
	}
	*d.open(name) = file{data: slices.Clone(b), synced: len(b)}
	d.room -= len(b)
	return true
}

// Wipe removes all files.
func (d *Disk) Wipe() { clear(d.files) }

func (d *Disk) loseTails(w *World) {
	for _, name := range slices.Sorted(maps.Keys(d.files)) {
		f := d.files[name]
		f.synced += w.Intn(len(f.data) - f.synced + 1)
		f.data = f.data[:f.synced]
	}
}
