package link

import (
	"bufio"
	"errors"
	"io"
	"slices"
	"strconv"

	"sigrun/internal/command"
	"sigrun/internal/config"
	"sigrun/internal/exec"
	"sigrun/internal/net/client"
	"sigrun/internal/net/resp"
	"sigrun/internal/persist"
	"sigrun/internal/repl"
	"sigrun/internal/repl/drive"
	"sigrun/internal/repl/wire"
	"sigrun/internal/storage/feed"
	"sigrun/internal/storage/rdb"
	"sigrun/internal/sys/logs"
	"sigrun/internal/sys/vfs"
)

// saveUnreplicated runs before a full sync. If Sentinels have replaced this server, it saves
// the writes that the sync would erase: as commands if the backlog still has them, or else as
// a snapshot of all data. A failure does not stop the sync, because the fleet needs its replica.
func (l *uplink) saveUnreplicated() {
	d := l.u.d
	var t primaryTerm
	var v repl.View
	d.concurrentStep(func(n *repl.Node) {
		v = n.View()
		t = d.term
		t.marks = slices.Clone(t.marks)
	})
	if !t.held || !t.watched || !d.savesUnreplicated() {
		return
	}
	successor, _ := drive.AskInfo(l, v.Link.Primary)
	switch err := d.saveFor(successor, v.History, t); {
	case err == nil:
		d.removeOldFiles()
	case !errors.Is(err, errNothingToSave):
		d.Logf(logs.Warning, "Can't save unreplicated writes: %s. This server copies the new primary anyway. "+
			"Any writes that only this server has accepted are lost.", vfs.Reason(err))
	}
	d.concurrentStep(func(n *repl.Node) { d.term.held = !n.IsReplica() })
}

// SaveLastCopy implements drive.Link.
func (l *uplink) SaveLastCopy() bool {
	d := l.u.d
	if !d.savesUnreplicated() {
		return true
	}
	err := d.saveSnapshot("The primary has lost this data. To restore it, restart the primary with this file.")
	switch {
	case err == nil:
		d.removeOldFiles()
	case !errors.Is(err, errNothingToSave):
		d.Logf(logs.Warning, "Can't save the data that the primary has lost: %s. "+
			"This server keeps its data, and tries again.", vfs.Reason(err))
		return false
	}
	return true
}

func (d *driver) savesUnreplicated() bool {
	cfg := d.Config
	return cfg.Bool(config.SaveUnreplicatedWrites) && !cfg.Bool(config.RDBDelSyncFiles)
}

// saveFor saves what the new primary lacks of the history h.
func (d *driver) saveFor(successor wire.Info, h repl.History, t primaryTerm) error {
	from := t.start
	caveat := ""
	switch {
	case !h.Shared:
		return d.saveSnapshot(writesNotListed)
	case successor.Role == "":
		caveat = " The new primary may already have some of them, because it did not report where the " +
			"histories diverged."
	case successor.PreviousHistory == h.ID:
		branchedInFeed := successor.BranchedAt - d.shift.Load()
		from = uint64(max(branchedInFeed, int64(t.start)))
	case !successor.Has(h.PreviousID, h.BranchedAt): // the successor lacks writes from before the term
		return d.saveSnapshot(writesNotListed)
	}
	if err := d.saveCommands(t.marks, from, caveat); !errors.Is(err, errNotInBacklog) {
		return err
	}
	return d.saveSnapshot(writesNotListed)
}

var (
	errNotInBacklog  = errors.New("the backlog does not reach back that far")
	errNothingToSave = errors.New("there is nothing to save")
)

// saveCommands saves the writes from the feed offset from onwards to a new file. caveat is appended to the log message.
func (d *driver) saveCommands(marks []feed.Pos, from uint64, caveat string) error {
	marks = slices.DeleteFunc(marks, func(p feed.Pos) bool { return p.Offset > from })
	if len(marks) == 0 {
		return errNotInBacklog
	}
	mark := marks[len(marks)-1]
	end := d.Feed.End()
	r, err := d.Feed.NewReader(mark.Offset)
	if err != nil {
		return errNotInBacklog
	}
	defer r.Close()
	writes := 0
	path, err := d.saveFile(commandsFile, func(w io.Writer) (err error) {
		writes, err = copyWrites(w, r, mark.DB, from, end)
		if err == nil && writes == 0 {
			return errNothingToSave
		}
		return err
	})
	if err == nil {
		d.Logf(logs.Warning, "Saved %d writes to %s. "+
			"This server accepted them as a primary, and the new primary lacks them.%s", writes, path, caveat)
	}
	return err
}

// copyWrites copies the commands between two offsets, except those that change no data. r is at
// the start of a command, at or before from, and db is selected there.
func copyWrites(w io.Writer, r *feed.Reader, db int, from, end uint64) (writes int, err error) {
	in := bufio.NewReader(feedUpTo{r, end})
	out := bufio.NewWriter(w)
	selected := -1
	for at := r.Offset(); at < end; at = r.Offset() - uint64(in.Buffered()) {
		parsed, err := client.ReadReply(in)
		if err != nil {
			return 0, err
		}
		is := func(name string) bool { return command.Is([]byte(parsed.At(0).Text), name) }
		switch {
		case is("select"):
			db, _ = strconv.Atoi(parsed.At(1).Text)
		case at < from, is("ping"), is("replconf"), is("publish"), is("spublish"):
		default:
			b := out.AvailableBuffer()
			if db != selected {
				b = feed.AppendSelect(b, db)
				selected = db
			}
			_, _ = out.Write(resp.AppendCommand(b, parsed.Texts()...)) // Flush reports the error
			if !is("multi") && !is("exec") {
				writes++
			}
		}
	}
	return writes, out.Flush()
}

// feedUpTo reads the feed up to an offset.
type feedUpTo struct {
	r   *feed.Reader
	end uint64
}

func (f feedUpTo) Read(b []byte) (int, error) {
	n := copy(b, f.r.View(f.end))
	f.r.Advance(n)
	if n == 0 {
		return 0, io.EOF
	}
	return n, nil
}

const writesNotListed = "This server may have accepted writes as a primary that the new primary lacks, " +
	"and it cannot list them from its backlog."

// saveSnapshot saves all data to a new file. The log names the file, and then says why.
func (d *driver) saveSnapshot(why string) error {
	path, err := d.saveFile(snapshotFile, func(w io.Writer) error {
		x, err := d.exportAll()
		if persist.IsBusy(err) {
			d.Logf(logs.Notice, "Waiting for a running save or rewrite, to save all data before the sync")
			err = d.Persist.RetryWhileBusy(d.ctx, func() (err error) {
				x, err = d.exportAll()
				return err
			})
		}
		if err != nil {
			return err
		}
		return x.Stream(w)
	})
	if err == nil {
		d.Logf(logs.Warning, "Saved all data to %s. %s", path, why)
	}
	return err
}

func (d *driver) exportAll() (x *persist.Export, err error) {
	d.whenRunning(func(w *exec.World) {
		if w.Tx.Global().Inventory().Keys == 0 {
			err = errNothingToSave
		} else {
			x, err = d.Persist.Replication.Export(w.Tx, persist.ExportOptions{Version: rdb.Version})
		}
	})
	return x, err
}
