package persist

import (
	"bytes"
	"errors"
	"io"
	"path/filepath"
	"strconv"
	"strings"
	"time"

	"sigrun/internal/base/num"
	"sigrun/internal/storage/aof"
	"sigrun/internal/storage/rdb"
	"sigrun/internal/sys/vfs"
)

// head holds the metadata at the beginning of an RDB file. It implements rdb.Sink to collect that metadata.
type head struct {
	rdb.Discard
	hasData  bool      // a key or a function library follows, or the file can't be read
	created  time.Time // rounded down to seconds; zero if the file does not say
	aofID    string
	version  int      // see rdb.LoadStats.KeptVersion
	usedMem  int64    // bytes in use when the file was written
	position Position // replication position; missing fields are empty or -1
	err      error    // why the file can't be read
}

// mayLackAOF reports whether the file may have been saved while the AOF was off.
func (h *head) mayLackAOF() bool { return h.aofID == "" || h.aofID == noAOF }

// errFoundData stops parseHead at the first key or other data.
var errFoundData = errors.New("found data")

// readHead reads the RDB file at path up to its first key.
func readHead(fsys vfs.FS, path string) head {
	f, err := vfs.OpenData(fsys, path)
	if err != nil {
		return head{hasData: true, err: err}
	}
	defer f.Close()
	return parseHead(f, rdb.LoadOptions{})
}

// parseHead reads an RDB up to its first key, and maybe a little further.
func parseHead(src io.Reader, o rdb.LoadOptions) head {
	h := head{position: Position{Offset: -1, DB: -1}}
	o.Progress = func(int64) error { return errFoundData } // stops within module data, which no sink sees
	stats, err := rdb.Load(src, o, &h)
	h.hasData, h.version = err != nil, stats.KeptVersion
	if err != errFoundData {
		h.err = err
	}
	return h
}

// Aux implements rdb.Sink.
func (h *head) Aux(name, value []byte) error {
	switch string(name) {
	case "ctime":
		seconds, _ := num.ParseInt(value)
		h.created = time.Unix(seconds, 0)
	case "used-mem":
		h.usedMem, _ = num.ParseInt(value)
	case "repl-id":
		h.position.ID = string(value)
	case "repl-offset":
		if n, ok := num.ParseInt(value); ok {
			h.position.Offset = n
		}
	case "repl-stream-db":
		if n, ok := num.ParseInt(value); ok {
			h.position.DB = int(n)
		}
	case rdb.AuxAOFID:
		h.aofID = string(value)
	}
	return nil
}

// Key implements rdb.Sink.
func (*head) Key([]byte, rdb.Meta, byte, *rdb.Reader) error { return errFoundData }

// Function implements rdb.FunctionSink.
func (*head) Function([]byte) error { return errFoundData }

// ModuleAux implements rdb.ModuleAuxSink.
func (*head) ModuleAux(r *rdb.ModuleReader, _ rdb.ModuleWhen) error {
	if blank, err := r.Abandon(); err != nil || blank {
		return err
	}
	return errFoundData
}

// emptyPartSize is an upper bound in bytes on the size of an AOF file that holds no data.
const emptyPartSize = 4096

// holdsData reports whether f, a file of an AOF in dir, has effects or is an RDB with
// keys. A file that can't be read may have data.
func holdsData(fsys vfs.FS, dir string, f vfs.FileInfo) bool {
	path := filepath.Join(dir, f.Name())
	switch {
	case f.IsDir() || f.Size() == 0:
		return false
	case f.Size() > emptyPartSize || !f.Mode().IsRegular():
		return true
	case strings.HasSuffix(path, ".rdb"):
		return readHead(fsys, path).hasData
	}
	text, err := vfs.ReadFile(fsys, path)
	return err != nil || aof.HasEffects(text)
}

// partsWithData returns the names of the bases and increments in dir that hold data.
func partsWithData(fsys vfs.FS, dir string) (names []string, err error) {
	files, err := fsys.List(dir)
	for _, f := range files {
		if aof.IsPart(f.Name()) && holdsData(fsys, dir, f) {
			names = append(names, f.Name())
		}
	}
	return names, err
}

// unknownAOF is the AOF ID used when the AOF is failing or its manifest is unreadable. It never counts as a match
// between a snapshot and an AOF.
const unknownAOF = "unknown"

// noAOF is the AOF ID of a snapshot that Sigrun has saved while the AOF was off. Other servers write no ID.
const noAOF = "off"

// identify returns an ID for the AOF that appends do not change: the modification time of its manifest.
func identify(cfg aof.Config) string {
	info, err := cfg.FS.Stat(cfg.ManifestPath())
	if err != nil {
		return unknownAOF
	}
	return strconv.FormatInt(info.ModTime().UnixNano(), 10)
}

// peekHead parses the RDB header of a stream that cannot seek. whole yields all of src again, from its first byte.
func peekHead(src io.Reader, rules rdb.LoadOptions) (h head, whole io.Reader) {
	var seen bytes.Buffer
	h = parseHead(io.TeeReader(src, &seen), rules)
	return h, io.MultiReader(&seen, src)
}
