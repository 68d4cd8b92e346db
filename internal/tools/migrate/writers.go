package migrate

import (
	"cmp"
	"context"
	"fmt"
	"time"

	"sigrun/internal/base/clock"
	"sigrun/internal/command"
	"sigrun/internal/net/client"
	"sigrun/internal/tools/shared/remote"
	"sigrun/internal/tools/shared/verify"
)

// writerWatch looks for a writer that the user has forgotten to stop. It begins with the confirmation. A write that it
// finds before the cutover prevents that, and a later one is at least named.
type writerWatch struct {
	*liveCopy
	began  clock.Mono
	guards map[string]*writeGuard // by address; they stand in for keyspace events, which may be off
}

// lateGap is the name of the gap for a write after the confirmation.
const lateGap = "late-writes"

func watchWriters(ctx context.Context, c *liveCopy) (*writerWatch, error) {
	w := &writerWatch{liveCopy: c, began: clock.Real.Mono(), guards: map[string]*writeGuard{}}
	if err := c.copier.CatchUp(ctx); err != nil {
		return nil, err
	}
	c.copier.Watch()
	for _, p := range c.source.primaries {
		if c.scans && c.takesWholeSource() {
			info, err := p.Info(ctx, "everything")
			if err != nil {
				return nil, err
			}
			w.guards[p.Addr] = newWriteGuard(info)
		}
	}
	return w, nil
}

// awaitSilence completes the copy, and fails unless the source has been left alone for Options.ScriptWatch.
func (w *writerWatch) awaitSilence(ctx context.Context) error {
	err := w.proof.behindFence(ctx)
	if rest := w.began.Add(w.options.ScriptWatch).Sub(clock.Real.Mono()); err == nil && rest > 0 {
		clock.SleepContext(ctx, rest)
		err = w.proof.behindFence(ctx)
	}
	gaps := verify.Gaps{}
	if err == nil {
		err = w.look(ctx, gaps)
	}
	return cmp.Or(err, w.reportGaps(CuttingOver, gaps))
}

// finish watches for a while after the cutover, unless the drain has taken that long.
func (w *writerWatch) finish(ctx context.Context, gaps verify.Gaps) {
	const least = 5 * time.Second
	clock.SleepContext(ctx, min(w.options.Drain, least))
	if err := w.look(context.WithoutCancel(ctx), gaps); err != nil {
		gaps[lateGap] += fmt.Sprintf("The source could not be watched to the end (%v).", err)
	} else if gaps[lateGap] != "" {
		gaps[lateGap] += " The target lacks those writes."
	}
}

// look adds a gap for the writes so far, or else for the writers that are still connected.
func (w *writerWatch) look(ctx context.Context, gaps verify.Gaps) error {
	failure := w.copier.CatchUp(ctx)
	written := w.copier.Written()
	var clients []string
	for _, p := range w.source.primaries {
		p.Close() // it has been idle
		list, err := p.Clients(ctx)
		if !remote.Refused(err) {
			failure = cmp.Or(failure, err)
		}
		for _, fields := range list {
			if isWriter(fields) && w.options.Selection.HasDB(int(fields.Int("db"))) {
				clients = appendOnce(clients, describeClient(fields)+" cmd="+fields["cmd"])
			}
		}
		if guard := w.guards[p.Addr]; guard != nil && len(written) == 0 {
			info, err := p.Info(ctx, "everything")
			failure = cmp.Or(failure, err)
			if name := guard.foreignWrite(info, nil); name != "" {
				written = append(written, "some key with "+name)
			}
		}
	}

	var who string
	if len(clients) > 0 {
		who = " The last command of these clients can write: " + listSome(clients) + "."
	}
	if len(written) > 0 {
		gaps[lateGap] = "A client has written to the source after the confirmation: " + listSome(written) + "." + who
	} else if who != "" && len(w.options.Selection.Match) == 0 { // with a pattern, they may use other keys
		gaps["writers"] = "Writers are still connected to the source." + who
	}
	return failure
}

// isWriter reports whether a line of CLIENT LIST shows an application whose last command can write.
func isWriter(fields client.Info) bool {
	name, spec := specOf(fields["cmd"])
	return isApplication(fields) && spec != nil && (spec.Is(command.Write) || spec.RunsScript() || name == "exec")
}
