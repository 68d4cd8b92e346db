// Package aof maintains the append-only file (AOF). The AOF is a directory with a
// snapshot (the base), the effects since then (the increments), and a manifest that
// lists these files in order.
//
//	appendonlydir/
//	    appendonly.aof.manifest        file appendonly.aof.2.base.rdb seq 2 type b
//	                                   file appendonly.aof.1.incr.aof seq 1 type h
//	                                   file appendonly.aof.2.incr.aof seq 2 type i
//	    appendonly.aof.2.base.rdb      an RDB, or RESP commands (.base.aof)
//	    appendonly.aof.2.incr.aof      RESP commands, "#TS:<seconds>" between them
//
// [ReadManifest] and [Load] read the AOF at startup. [Writer] appends the effects from
// the feed. [Rewrite] replaces the base and increments with a new base while the writer
// keeps running.
//
// Invariants, each tested against a crash at every operation:
//
//  1. Every file that the manifest on disk names exists, except history files (h).
//  2. Every increment before the last non-empty one is complete and durable, because a
//     file is synced before its successor gets its first byte. A power cut can
//     therefore lose only a suffix of the last one.
//  3. The base that the manifest names is durable, and holds exactly the effects before
//     the first increment.
//  4. Bytes that a failed sync may have lost do not count as durable until a newer base
//     holds them.
//  5. Bytes are cut from a file found on disk only after a copy of them is durable, unless
//     the disk takes no copy.
package aof

import (
	"errors"
	"io/fs"
	"path/filepath"
	"strings"

	"sigrun/internal/sys/logs"
	"sigrun/internal/sys/vfs"
)

// Config says where the AOF is and where its messages go.
type Config struct {
	FS   vfs.FS
	Dir  string // appenddirname
	Name string // appendfilename
	// Logf writes a line of the server's log. It must not call back.
	Logf logs.Func
}

// Errors that callers tell apart with errors.Is.
var (
	// ErrDamaged is in the chain of all errors that say that the content of a
	// file is not what it should be.
	ErrDamaged = errors.New("append-only file is damaged")
	// ErrRewriting says that a rewrite is already under way.
	ErrRewriting = errors.New("append-only file rewriting already in progress")
	// ErrAborted says that the rewrite was given up, for example because the
	// append-only file was switched on or off meanwhile.
	ErrAborted = errors.New("append-only file rewriting was aborted")
)

// The prefixes and suffixes of the AOF's file names.
const (
	tempPrefix     = "temp-"
	tempBasePrefix = tempPrefix + "rewriteaof-"
	manifestSuffix = ".manifest"
	baseSuffix     = ".base"
	incrSuffix     = ".incr"
	rdbSuffix      = ".rdb"
	aofSuffix      = ".aof"
)

// timestampPrefix begins the annotation that dates the following commands.
const timestampPrefix = "#TS:"

const (
	filePerm fs.FileMode = 0o644
	dirPerm  fs.FileMode = 0o755
)

// path is where the file called name is.
func (c *Config) path(name string) string { return filepath.Join(c.Dir, name) }

// shownDir returns the directory's name for log messages, in the form of appenddirname.
func (c *Config) shownDir() string { return filepath.Base(c.Dir) }

// shown returns the path of the named file for log messages.
func (c *Config) shown(name string) string { return filepath.Join(c.shownDir(), name) }

// OldPath returns the path of an old-style single-file AOF, which is in the parent of Dir.
func (c *Config) OldPath() string { return filepath.Join(filepath.Dir(filepath.Clean(c.Dir)), c.Name) }

func (c *Config) manifestName() string     { return c.Name + manifestSuffix }
func (c *Config) tempManifestName() string { return tempPrefix + c.Name + manifestSuffix }
func (c *Config) tempBaseName() string     { return tempBasePrefix + "bg-" + c.Name }
func (c *Config) tempIncrName() string     { return tempPrefix + c.Name + incrSuffix }

// MakeDir creates the directory if it is missing, durably. It logs its error.
func (c *Config) MakeDir() error {
	if vfs.Exists(c.FS, c.Dir) {
		return nil
	}
	err := c.FS.MkdirAll(c.Dir, dirPerm)
	if err == nil {
		err = c.FS.SyncDir(filepath.Dir(filepath.Clean(c.Dir)))
	}
	if err != nil {
		c.Logf(logs.Warning, "Can't open or create append-only dir %s: %s", c.shownDir(), vfs.Reason(err))
	}
	return err
}

// isWord reports whether args is the command word without arguments.
func isWord(args [][]byte, word string) bool {
	return len(args) == 1 && strings.EqualFold(string(args[0]), word)
}
