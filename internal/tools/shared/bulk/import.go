package bulk

import (
	"cmp"
	"context"
	"errors"
	"io"
	"math"
	"strconv"

	"sigrun/internal/base/clock"
	"sigrun/internal/tools/shared/deployment"
	"sigrun/internal/tools/shared/gateway"
)

// Check reads a whole export, and counts the keys that Import would send. It does not contact the server.
func (j *Job) Check(ctx context.Context, file io.Reader) error {
	return j.readBatches(ctx, file, func(batch []*record) error {
		for _, r := range batch {
			j.Report.Done.add(r.name())
		}
		return nil
	})
}

// Import creates the selected keys of an export. It skips keys that exist, unless replace is set.
//
// It notices a damaged line only when it gets there, so the caller must run Check first, as a job of its own.
func (j *Job) Import(ctx context.Context, file io.Reader, replace bool) error {
	err := j.withPrimaries(ctx, func(shards []*deployment.Primary) error {
		return j.readBatches(ctx, file, func(batch []*record) error {
			byOwner := make([][][]string, len(shards))
			for _, r := range batch {
				owner := j.Layout.PrimaryOf(r.name())
				byOwner[owner] = append(byOwner[owner], r.restoreCommand(replace))
			}
			for i, s := range shards {
				if err := j.write(ctx, s.Conn, byOwner[i]); err != nil {
					return err
				}
			}
			return nil
		})
	})
	return cmp.Or(err, j.Report.failure())
}

func (r *record) restoreCommand(replace bool) []string {
	command := []string{"RESTORE", r.name(), strconv.FormatInt(r.ExpiresAt, 10), string(r.Dump), "ABSTTL"}
	if replace {
		command = append(command, "REPLACE")
	}
	return command
}

// readBatches calls visit with each batch of keys to import.
func (j *Job) readBatches(ctx context.Context, file io.Reader, visit func([]*record) error) error {
	if err := j.Validate(); err != nil {
		return err
	}
	if j.MinMemory > 0 {
		return errors.New("an import cannot select keys by memory use")
	}
	var batch []*record
	var lines, size int
	flush := func() error {
		if err := visit(batch); err != nil {
			return err
		}
		batch, lines, size = nil, 0, 0
		return j.endBatch(ctx)
	}
	maxLine := cmp.Or(2*j.MaxValue, math.MaxInt) // with room for base64
	err := readExport(file, maxLine, func(r *record) error {
		if j.admit(r) {
			batch = append(batch, r)
		}
		lines++
		size += len(r.name()) + len(r.Value) + len(r.Dump)
		if lines < BatchKeys && size < batchBytes {
			return nil
		}
		return flush()
	})
	if err != nil {
		return err
	}
	return flush()
}

// admit reports whether to import a key. It counts an expired key as skipped: restoring one with REPLACE would delete
// the key that the database has now.
func (j *Job) admit(r *record) bool {
	k := Key{Name: gateway.Bytes(r.name()), kind: r.Type, Expires: r.ExpiresAt != 0}
	if !j.selectsName(string(k.Name)) || !j.selectsValue(k) {
		return false
	}
	if k.Expires && clock.UnixMilli(r.ExpiresAt) <= clock.Millis(clock.Real) {
		j.Report.skip(Expired, string(k.Name))
		return false
	}
	return true
}
