package bulk

import (
	"bufio"
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"slices"

	"sigrun/internal/storage/rdb"
)

// Export writes the keys to file. Unless it returns nil, the file lacks its last line and cannot be imported.
func (j *Job) Export(ctx context.Context, file io.Writer) error {
	buffer := bufio.NewWriterSize(file, 64<<10)
	lines := newEncoder(buffer)
	if err := lines.Encode(record{Version: formatVersion}); err != nil {
		return err
	}
	err := j.scan(ctx, func(s *shard, batch []key) error {
		for len(batch) > 0 {
			n := keysThatFit(batch)
			if err := j.exportKeys(ctx, s, batch[:n], lines); err != nil {
				return err
			}
			batch = batch[n:]
		}
		return buffer.Flush() // so that Progress never comes in the middle of a line
	})
	if err != nil {
		return err
	}
	if err := lines.Encode(record{Total: &j.Report.Done.Keys}); err != nil {
		return err
	}
	return buffer.Flush()
}

// keysThatFit returns how many of the keys to read at once. A key of unknown size ends the batch.
func keysThatFit(batch []key) (n int) {
	for size := int64(0); n < len(batch) && size < batchBytes; n++ {
		size += cmp.Or(batch[n].memory, batchBytes)
	}
	return n
}

func (j *Job) exportKeys(ctx context.Context, s *shard, batch []key, lines *json.Encoder) error {
	records, err := s.dump(ctx, batch)
	if err != nil {
		return err
	}
	if err := s.makeReadable(ctx, records); err != nil {
		return err
	}
	for _, r := range records {
		if err := lines.Encode(r); err != nil {
			return err
		}
		j.Report.Done.add(r.name())
	}
	return nil
}

// dump returns a record with a Dump for each key that still exists.
func (s *shard) dump(ctx context.Context, batch []key) (records []*record, err error) {
	const noSuchKey = -2
	var commands [][]string
	for _, k := range batch {
		commands = append(commands, []string{"DUMP", k.name}, []string{"PEXPIRETIME", k.name})
	}
	replies, err := s.run(ctx, commands...)
	if err != nil {
		return nil, err
	}
	for i, k := range batch {
		dump, expiry := replies[2*i], replies[2*i+1]
		if err := cmp.Or(dump.Err, expiry.Err); err != nil {
			return nil, s.wrap(fmt.Errorf("cannot export %.100q: %w", k.name, err))
		}
		if dump.Text == "" || expiry.Int() == noSuchKey {
			continue
		}
		r := &record{Type: k.kind, ExpiresAt: max(expiry.Int(), 0), Dump: []byte(dump.Text)}
		r.setName(k.name)
		records = append(records, r)
	}
	return records, nil
}

// makeReadable replaces each Dump by a Value where that loses nothing.
func (s *shard) makeReadable(ctx context.Context, records []*record) error {
	var collections []*record
	var commands [][]string
	for _, r := range records {
		f, known := forms[r.Type]
		switch {
		case !known, r.Dump[0] >= rdb.FirstOwnType: // the newer RDB types hold more than elements, such as field TTLs
		case len(r.Dump) > maxReadable:
			r.makePortable()
		case f.shape == scalar:
			r.setValue(scalarInDump(r.Dump))
		default:
			collections = append(collections, r)
			commands = append(commands, slices.Concat(f.read[:1], []string{r.name()}, f.read[1:]))
		}
	}
	replies, err := s.run(ctx, commands...)
	for i, reply := range replies {
		collections[i].setValue(reply.Texts()) // an error reply has no parts, so the Dump stays
	}
	return err
}

// setValue replaces the Dump, unless the parts cannot be written as text.
func (r *record) setValue(parts []string) {
	r.Value = forms[r.Type].format(parts)
	if r.Value == nil {
		r.makePortable()
	} else {
		r.Dump = nil
	}
}

// makePortable converts the Dump of one of the forms to portableVersion, if it can. Valkey and Redis reject each
// other's newer versions, even for a string.
func (r *record) makePortable() {
	if older, err := rdb.DowngradeDump(r.Dump, portableVersion, nil); err == nil {
		r.Dump = older
	}
}
