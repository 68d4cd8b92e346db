package disks

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"testing"

	"golang.org/x/sys/unix"

	"sigrun/internal/testkit"
)

// Requests to a mounted file system that the library has no names for.
const (
	extShutdown   = 0x8004587D // cut the power
	noLogFlush    = 2          // as it is: what the journal has in memory is lost, too
	freezeRequest = 0xC0045877
	thawRequest   = 0xC0045878
)

// Disk is an ext4 file system in a file. It can lose power, freeze, and fill up.
//
// It is mounted with noauto_da_alloc. By default ext4 flushes a file that is renamed over another, which would hide a
// missing sync that other file systems punish.
type Disk struct {
	t     testing.TB
	image string
	Path  string // where it is mounted
	dev   uint64 // the device that is mounted there
}

// New returns an empty disk of size bytes. Where the machine has no loop
// devices, or does not let us mount them, the fault is reported as not run.
func New(t testing.TB, size int64) *Disk {
	t.Helper()
	return NewIn(t, QuickDir(t, 2*size), size)
}

// NewIn is New with the image in dir. New prefers memory, where the kernel may charge the image to the cgroup of the
// process that writes to the disk.
func NewIn(t testing.TB, dir string, size int64) *Disk {
	t.Helper()
	testkit.Long(t, "it mounts a file system")
	d := &Disk{t: t, image: filepath.Join(dir, "disk"), Path: t.TempDir()}
	err := d.format(size)
	if err == nil {
		err = d.mount()
	}
	if err != nil {
		testkit.NotRun(t, err)
	}
	t.Cleanup(func() {
		_ = d.request(thawRequest, 0) // fails unless the disk is frozen
		_ = unix.Unmount(d.Path, unix.MNT_DETACH)
	})
	return d
}

// QuickDir returns a folder in memory if that has so much room, and otherwise one on the disk. On small machines a sync
// to the disk can take seconds.
func QuickDir(t testing.TB, room int64) string {
	const memory = "/dev/shm"
	var s unix.Statfs_t
	if unix.Statfs(memory, &s) != nil || int64(s.Bavail)*s.Bsize < room {
		return t.TempDir()
	}
	dir, err := os.MkdirTemp(memory, "sigrun-faults-")
	if err != nil {
		return t.TempDir()
	}
	t.Cleanup(func() { _ = os.RemoveAll(dir) })
	return dir
}

func (d *Disk) format(size int64) error {
	f, err := os.Create(d.image)
	if err != nil {
		return err
	}
	if err = f.Truncate(size); err == nil {
		err = f.Close()
	}
	if err != nil {
		return err
	}
	mkfs := exec.Command("mkfs.ext4", "-q", "-F", "-m", "0", "-E", "nodiscard", d.image)
	if out, err := mkfs.CombinedOutput(); err != nil {
		return fmt.Errorf("mkfs.ext4: %w %s", err, out)
	}
	return nil
}

// attach connects a free loop device with the image, until nobody uses it, and
// returns its path and the open device.
func (d *Disk) attach() (string, *os.File, error) {
	control, err := os.OpenFile("/dev/loop-control", os.O_RDWR, 0)
	if err != nil {
		return "", nil, err
	}
	defer control.Close()
	image, err := os.OpenFile(d.image, os.O_RDWR, 0)
	if err != nil {
		return "", nil, err
	}
	defer image.Close()
	for {
		n, err := unix.IoctlRetInt(int(control.Fd()), unix.LOOP_CTL_GET_FREE)
		if err != nil {
			return "", nil, fmt.Errorf("a free loop device: %w", err)
		}
		name := fmt.Sprintf("/dev/loop%d", n)
		device, err := os.OpenFile(name, os.O_RDWR, 0)
		if err != nil {
			return "", nil, err
		}
		config := unix.LoopConfig{Fd: uint32(image.Fd()), Info: unix.LoopInfo64{Flags: unix.LO_FLAGS_AUTOCLEAR}}
		if err = unix.IoctlLoopConfigure(int(device.Fd()), &config); err == nil {
			return name, device, nil
		}
		_ = device.Close()
		if !errors.Is(err, unix.EBUSY) { // somebody else was quicker
			return "", nil, fmt.Errorf("%s: %w", name, err)
		}
	}
}

func (d *Disk) mount() error {
	name, device, err := d.attach()
	if err != nil {
		return err
	}
	defer device.Close() // mounted it stays attached
	var s unix.Stat_t
	if err := unix.Fstat(int(device.Fd()), &s); err != nil {
		return err
	}
	if err := unix.Mount(name, d.Path, "ext4", unix.MS_NOATIME, "noauto_da_alloc"); err != nil {
		return fmt.Errorf("mount: %w", err)
	}
	d.dev = s.Rdev
	return nil
}

// request sends a request to the file system. When the disk is not mounted its path
// is a folder of the machine's own disk, which must never get one.
func (d *Disk) request(request uint, value int) error {
	f, err := os.Open(d.Path)
	if err != nil {
		return err
	}
	defer f.Close()
	var s unix.Stat_t
	if err := unix.Fstat(int(f.Fd()), &s); err != nil {
		return err
	}
	if s.Dev != d.dev {
		return fmt.Errorf("%s: the disk is not mounted", d.Path)
	}
	return unix.IoctlSetPointerInt(int(f.Fd()), request, value)
}

// Cut cuts the power: from now on everything fails, and of what is not on the
// disk nothing is left after Restore.
func (d *Disk) Cut() {
	d.t.Helper()
	testkit.NoError(d.t, d.request(extShutdown, noLogFlush))
}

// Restore makes the disk work again after its power was cut, with what is on it.
// Nobody may have a file open.
func (d *Disk) Restore() {
	d.t.Helper()
	var err error
	testkit.Eventually(d.t, "an idle disk", func() bool { // a child of the test has its files from fork to exec
		err = unix.Unmount(d.Path, 0)
		return !errors.Is(err, unix.EBUSY)
	})
	testkit.NoError(d.t, err)
	testkit.NoError(d.t, d.mount())
}

// Freeze blocks all writers until Thaw.
func (d *Disk) Freeze() { testkit.NoError(d.t, d.request(freezeRequest, 0)) }

// Thaw ends Freeze.
func (d *Disk) Thaw() { testkit.NoError(d.t, d.request(thawRequest, 0)) }

// Fill leaves no room on the disk, until Free. It may be called again when
// somebody else has made some.
func (d *Disk) Fill() {
	d.t.Helper()
	f, err := os.OpenFile(filepath.Join(d.Path, "filler"), os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o644)
	testkit.NoError(d.t, err)
	defer f.Close()
	for block := make([]byte, 1<<20); len(block) >= 512; {
		if _, err = f.Write(block); err != nil {
			block = block[:len(block)/2]
		}
	}
	if !errors.Is(err, unix.ENOSPC) {
		testkit.NoError(d.t, err)
	}
	testkit.NoError(d.t, f.Sync())
}

// Free makes room again.
func (d *Disk) Free() { testkit.NoError(d.t, os.Remove(filepath.Join(d.Path, "filler"))) }

// Sync makes all that was written durable.
func (d *Disk) Sync() {
	d.t.Helper()
	f, err := os.Open(d.Path)
	testkit.NoError(d.t, err)
	defer f.Close()
	testkit.NoError(d.t, unix.Syncfs(int(f.Fd())))
}
