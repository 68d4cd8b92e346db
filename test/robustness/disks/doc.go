// Package disks gives a test file systems of its own, which can lose power, freeze and fill up. That needs Linux, and
// permission to mount.
package disks
