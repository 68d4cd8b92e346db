// Package arm runs the build for arm64 under QEMU, beside the build for this machine. It needs Debian's
// qemu-user-static and the build tag qemu: use `make test-all PARTS=arm`.
package arm
