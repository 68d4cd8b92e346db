// Package bulk counts, deletes, expires, exports and imports many keys, for the console and the cli.
//
// It works in batches on all primaries, with ordinary commands, so it also supports Valkey and Redis. Its memory use
// depends on the largest key, and not on the number of keys. No operation is atomic. file.go describes the export
// format.
package bulk

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"strconv"

	"sigrun/internal/net/client"
	"sigrun/internal/tools/shared/deployment"
	"sigrun/internal/tools/shared/gateway"
	"sigrun/internal/tools/shared/remote"
)

// Job is one operation on the selected keys. Call only one of its operations, once.
//
// When its context ends, an operation waits for the writes that it has sent, and returns the context's error. So
// Report is exact after a stop. After a lost connection, it omits the last batch, which the server may have applied.
type Job struct {
	Server client.Endpoint // any node of the deployment
	Selection
	// MaxValue limits the size of an exported or imported value, roughly, in bytes. 0 means no limit.
	MaxValue int
	// Progress, unless nil, is called after each batch. It may read Report.
	Progress func()

	Report Report
	Layout *deployment.Deployment // the servers that the operation has found; nil for Check
}

// Report says how far a job has come.
type Report struct {
	Done    Tally            `json:"done"`
	Skipped map[Reason]Tally `json:"skipped"`
	Shards  int              `json:"shards"` // 0 for Check
}

// Clone returns a copy that another goroutine may read while the job continues.
func (r Report) Clone() Report {
	r.Skipped = maps.Clone(r.Skipped)
	return r
}

// Reason says why keys were skipped, in words for the user.
type Reason string

// The reasons. Denied and Rejected also make the operation return an error, once it has handled all other keys.
const (
	Unreadable Reason = "no read permission"
	Denied     Reason = "no write permission"
	Exists     Reason = "already in the database"
	Expired    Reason = "expired since the export"
	Rejected   Reason = "the server cannot load the value"
)

// Tally counts keys, and keeps the first few names.
type Tally struct {
	Keys   int64           `json:"keys"`
	Sample []gateway.Bytes `json:"sample"` // empty for Unreadable; a long name is cut, and ends in "..."
}

const (
	sampleKeys  = 5
	sampleBytes = 200 // maximum length of a sampled name
)

func (t *Tally) add(name string) {
	t.Keys++
	if len(t.Sample) == sampleKeys {
		return
	}
	if len(name) > sampleBytes {
		name = name[:sampleBytes] + "..."
	}
	t.Sample = append(t.Sample, gateway.Bytes(name))
}

func (r *Report) skip(why Reason, name string) {
	if r.Skipped == nil {
		r.Skipped = map[Reason]Tally{}
	}
	tally := r.Skipped[why]
	tally.add(name)
	if why == Unreadable {
		tally.Sample = nil
	}
	r.Skipped[why] = tally
}

// failure returns an error if the server has refused to change a selected key.
func (r *Report) failure() error {
	if r.Skipped[Denied].Keys+r.Skipped[Rejected].Keys > 0 {
		return errors.New("the server refused some of the keys")
	}
	return nil
}

// endBatch reports progress, and returns an error if the job must stop.
func (j *Job) endBatch(ctx context.Context) error {
	if j.Progress != nil {
		j.Progress()
	}
	return ctx.Err()
}

// Count counts the keys. SCAN may return a key twice while the database shrinks, so the count can be slightly high.
func (j *Job) Count(ctx context.Context) error {
	return j.scan(ctx, func(_ *remote.Conn, batch []Key) error {
		for _, k := range batch {
			j.Report.Done.add(string(k.Name))
		}
		return nil
	})
}

// Delete deletes the keys.
func (j *Job) Delete(ctx context.Context) error { return j.change(ctx, "UNLINK") }

// ErrTTL rejects a TTL that would delete the keys at once.
var ErrTTL = errors.New("the TTL must be a positive number of seconds")

// Expire gives the keys a TTL, in place of any that they have.
func (j *Job) Expire(ctx context.Context, seconds int64) error {
	if seconds <= 0 {
		return ErrTTL
	}
	return j.change(ctx, "EXPIRE", strconv.FormatInt(seconds, 10))
}

func (j *Job) change(ctx context.Context, command string, args ...string) error {
	err := j.scan(ctx, func(c *remote.Conn, batch []Key) error {
		var commands [][]string
		for _, k := range batch {
			commands = append(commands, append([]string{command, string(k.Name)}, args...))
		}
		return j.write(ctx, c, commands)
	})
	return cmp.Or(err, j.Report.failure())
}

// write sends commands whose first argument is a key, and counts every reply, even those after an error.
func (j *Job) write(ctx context.Context, c *remote.Conn, commands [][]string) error {
	if err := ctx.Err(); err != nil {
		return err
	}
	replies, err := c.Pipeline(context.WithoutCancel(ctx), commands...)
	if err != nil {
		return fmt.Errorf("%w (up to %d more keys may have changed)", explain(c, err), len(commands))
	}
	for i, reply := range replies {
		err = cmp.Or(err, j.Report.addReply(commands[i][1], reply))
	}
	return explain(c, err)
}

// addReply counts the reply to a write. It returns an error reply that concerns more than this key.
func (r *Report) addReply(name string, reply client.Reply) error {
	switch {
	case reply.Err == nil && reply.Text == "0": // the key has disappeared since the scan
	case reply.Err == nil:
		r.Done.add(name)
	case remote.DeniesKey(reply.Err):
		r.skip(Denied, name)
	case remote.HasCode(reply.Err, "BUSYKEY"):
		r.skip(Exists, name)
	case remote.HasCode(reply.Err, "ERR DUMP payload", "ERR Bad data format", "ERR Unsupported"):
		r.skip(Rejected, name)
	default:
		return reply.Err
	}
	return nil
}
