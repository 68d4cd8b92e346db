package bulk

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math"
	"slices"
	"strconv"
	"time"

	"sigrun/internal/net/client"
	"sigrun/internal/tools/shared/gateway"
	"sigrun/internal/tools/shared/topology"
)

// Other clients wait while the server handles a batch, so batches are small.
const (
	batchKeys    = 200
	batchBytes   = 1 << 20 // a batch ends once its values reach this size
	batchTimeout = time.Minute
)

var errTooLarge = errors.New("a key is too large for the console; use sigrun cli")

// shard is the connection to a primary. It never reconnects, because a SCAN cursor is not valid after a restart.
type shard struct {
	addr     string
	conn     *gateway.Conn
	maxReply int // maximum reply bytes per batch
	cursor   string
}

// run sends commands together, and returns a reply for each.
func (s *shard) run(ctx context.Context, commands ...[]string) (replies []client.Reply, err error) {
	if len(commands) == 0 {
		return nil, nil
	}
	ctx, cancel := context.WithTimeout(ctx, batchTimeout)
	defer cancel()
	err = s.conn.Until(ctx, func() error {
		s.conn.SetAllowance(s.maxReply)
		replies, err = s.conn.Pipeline(commands...)
		return err
	})
	return replies, s.wrap(err)
}

// wrap adds the shard's address to an error. It returns nil for nil.
func (s *shard) wrap(err error) error {
	switch {
	case err == nil:
		return nil
	case errors.Is(err, gateway.ErrTooLarge):
		return errTooLarge
	case errors.Is(err, context.DeadlineExceeded):
		return fmt.Errorf("%s does not answer", s.addr)
	case client.IsClosed(err):
		return fmt.Errorf("%s closed the connection; repeat the operation when the server is back", s.addr)
	}
	return fmt.Errorf("%s: %w", s.addr, err)
}

// withShards calls work once it has reached every primary. The shards are in the order of j.Layout.Owners.
func (j *Job) withShards(ctx context.Context, work func(shards []*shard) error) (err error) {
	if j.Layout, err = topology.ReadLayout(ctx, j.Gateway, j.Node); err != nil {
		return err
	}
	var shards []*shard
	for _, owner := range j.Layout.Owners {
		addr := owner.Addr
		conn, err := j.Gateway.Dial(ctx, gateway.Target{Node: addr, DB: j.DB})
		if err != nil {
			return err
		}
		defer conn.Close()
		shards = append(shards, &shard{addr: addr, conn: conn, maxReply: cmp.Or(j.MaxValue, math.MaxInt), cursor: "0"})
	}
	j.Report.Shards = len(shards)
	return work(shards)
}

// scan calls visit with each batch of selected keys. The shards take turns, so that no connection idles for long.
func (j *Job) scan(ctx context.Context, visit func(*shard, []key) error) error {
	if err := j.Validate(); err != nil {
		return err
	}
	return j.withShards(ctx, func(shards []*shard) error {
		for len(shards) > 0 {
			for _, s := range shards {
				if err := j.scanBatch(ctx, s, visit); err != nil {
					return err
				}
			}
			shards = slices.DeleteFunc(shards, func(s *shard) bool { return s.cursor == "0" })
		}
		return j.Layout.Recheck(ctx)
	})
}

func (j *Job) scanBatch(ctx context.Context, s *shard, visit func(*shard, []key) error) error {
	replies, err := s.run(ctx, []string{"SCAN", s.cursor, "MATCH", j.pattern(), "COUNT", strconv.Itoa(batchKeys)})
	if err != nil {
		return err
	}
	page := replies[0]
	if page.Err != nil {
		return s.wrap(page.Err)
	}
	s.cursor = page.At(0).Text
	names := slices.DeleteFunc(page.At(1).Texts(), func(name string) bool { return !j.selectsName(name) })
	batch, err := j.describe(ctx, s, names)
	if err != nil {
		return err
	}
	if err := visit(s, batch); err != nil {
		return err
	}
	return j.endBatch(ctx)
}

// describe returns the selected keys among names. Like the console's tree, it omits those that the user may not read.
func (j *Job) describe(ctx context.Context, s *shard, names []string) (selected []key, err error) {
	var commands [][]string
	for _, name := range names {
		commands = append(commands, []string{"TYPE", name}, []string{"PTTL", name}, []string{"MEMORY", "USAGE", name})
	}
	replies, err := s.run(ctx, commands...)
	if err != nil {
		return nil, err
	}
	for i, name := range names {
		kind, ttl, memory := replies[3*i], replies[3*i+1], replies[3*i+2]
		err := cmp.Or(kind.Err, ttl.Err)
		if j.MinMemory > 0 {
			err = cmp.Or(err, memory.Err)
		}
		k := key{name: name, kind: kind.Text, expires: ttl.Int() != -1, memory: memory.Int()}
		switch {
		case gateway.DeniesKey(err):
			j.Report.skip(Unreadable, name)
		case err != nil:
			return nil, s.wrap(err)
		case k.kind != "none" && j.selectsValue(k):
			selected = append(selected, k)
		}
	}
	return selected, nil
}
