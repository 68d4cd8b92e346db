package bulk

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	"sigrun/internal/net/client"
	"sigrun/internal/tools/shared/dataset"
	"sigrun/internal/tools/shared/deployment"
	"sigrun/internal/tools/shared/gateway"
	"sigrun/internal/tools/shared/remote"
)

// Other clients wait while the server handles a batch, so batches are small.
const (
	BatchKeys  = 200     // how many keys one SCAN looks at
	batchBytes = 1 << 20 // a batch ends once its values reach this size
)

var errTooLarge = errors.New("a key is too large for the console; use sigrun cli")

// explain words an error of the connection to a primary for people. It returns nil for nil.
func explain(c *remote.Conn, err error) error {
	switch {
	case errors.Is(err, remote.ErrTooLarge):
		return errTooLarge
	case client.IsClosed(err):
		return fmt.Errorf("%s closed the connection; repeat the operation when the server is back", c.Addr)
	}
	return gateway.Explain(c.Addr, err)
}

// withPrimaries calls work once it has reached every primary.
func (j *Job) withPrimaries(ctx context.Context, work func([]*deployment.Primary) error) (err error) {
	if j.Layout, err = deployment.Find(ctx, gateway.SeedAt(j.Server)); err != nil {
		return err
	}
	defer j.Layout.Close()
	for _, p := range j.Layout.Primaries {
		p.MaxReplies = j.MaxValue
		if err := cmp.Or(p.CheckInSync(), p.Open(ctx), explain(p.Conn, p.Select(ctx, j.DB))); err != nil {
			return err
		}
	}
	j.Report.Shards = len(j.Layout.Primaries)
	return work(j.Layout.Primaries)
}

// scan calls visit with each batch of selected keys. The primaries take turns, so that no connection idles for long.
// The first failure ends it, because a cursor is not valid after a restart.
func (j *Job) scan(ctx context.Context, visit func(*remote.Conn, []Key) error) error {
	if err := j.Validate(); err != nil {
		return err
	}
	return j.withPrimaries(ctx, func(primaries []*deployment.Primary) error {
		cursors := make([]dataset.Cursor, len(primaries))
		for slices.ContainsFunc(cursors, func(c dataset.Cursor) bool { return !c.IsDone() }) {
			for i, p := range primaries {
				if err := j.scanBatch(ctx, p.Conn, &cursors[i], visit); err != nil {
					return err
				}
			}
		}
		_, err := j.Layout.Recheck(ctx)
		return err
	})
}

func (j *Job) scanBatch(
	ctx context.Context, c *remote.Conn, cursor *dataset.Cursor, visit func(*remote.Conn, []Key) error,
) error {
	if cursor.IsDone() {
		return nil
	}
	batch, err := j.Next(ctx, c, cursor, func(name string) { j.Report.skip(Unreadable, name) })
	if err != nil {
		return explain(c, err)
	}
	if err := visit(c, batch); err != nil {
		return err
	}
	return j.endBatch(ctx)
}

// Next returns the selected keys among the next that SCAN finds. It passes those that the user may not read to
// unreadable instead. After an error, the cursor is where it was.
func (s *Selection) Next(
	ctx context.Context, c *remote.Conn, cursor *dataset.Cursor, unreadable func(name string),
) (selected []Key, err error) {
	next := *cursor
	names, err := next.Next(ctx, c, s.pattern(), BatchKeys)
	if err != nil {
		return nil, err
	}
	names = slices.DeleteFunc(names, func(name string) bool { return !s.selectsName(name) })
	var commands []remote.Command
	for _, name := range names {
		commands = append(commands, []remote.Command{{"TYPE", name}, {"PTTL", name}, {"MEMORY", "USAGE", name}}...)
	}
	replies, err := c.Pipeline(ctx, commands...)
	if err != nil {
		return nil, err
	}
	for i, name := range names {
		kind, ttl, memory := replies[3*i], replies[3*i+1], replies[3*i+2]
		err := cmp.Or(kind.Err, ttl.Err) // TYPE is allowed on a key that the user may only write. PTTL is not.
		if s.MinMemory > 0 {
			err = cmp.Or(err, memory.Err)
		}
		k := Key{Name: gateway.Bytes(name), Memory: memory.Int(), Expires: ttl.Int() != -1, kind: kind.Text}
		switch {
		case remote.DeniesKey(err):
			unreadable(name)
		case remote.HasCode(err, "ASK"): // it has just moved
		case err != nil:
			return nil, err
		case k.kind != "none" && s.selectsValue(k):
			selected = append(selected, k)
		}
	}
	*cursor = next
	return selected, nil
}
