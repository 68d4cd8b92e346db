package bulk

import (
	"bufio"
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"slices"

	"sigrun/internal/net/client"
	"sigrun/internal/storage/rdb"
	"sigrun/internal/tools/shared/remote"
)

// Export writes the keys to file. Unless it returns nil, the file lacks its last line and cannot be imported.
func (j *Job) Export(ctx context.Context, file io.Writer) error {
	buffer := bufio.NewWriterSize(file, 64<<10)
	lines := newEncoder(buffer)
	if err := lines.Encode(record{Version: formatVersion}); err != nil {
		return err
	}
	err := j.scan(ctx, func(c *remote.Conn, batch []Key) error {
		for len(batch) > 0 {
			n := keysThatFit(batch)
			if err := j.exportKeys(ctx, c, batch[:n], lines); err != nil {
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
func keysThatFit(batch []Key) (n int) {
	for size := int64(0); n < len(batch) && size < batchBytes; n++ {
		size += cmp.Or(batch[n].Memory, batchBytes)
	}
	return n
}

func (j *Job) exportKeys(ctx context.Context, c *remote.Conn, batch []Key, lines *json.Encoder) error {
	transactions := make([][][]string, len(batch))
	for i, k := range batch {
		transactions[i] = k.readTransaction()
	}
	replies, err := c.Pipeline(ctx, slices.Concat(transactions...)...)
	if err != nil {
		return explain(c, err)
	}
	for i, k := range batch {
		n := len(transactions[i])
		r, err := k.record(replies[:n])
		replies = replies[n:]
		if err != nil {
			return fmt.Errorf("%s: cannot export %.100q: %w", c.Addr, k.Name, err)
		}
		if r == nil {
			continue
		}
		if err := lines.Encode(r); err != nil {
			return err
		}
		j.Report.Done.add(string(k.Name))
	}
	return nil
}

// readTransaction returns the commands that read a key. Without the transaction, a concurrent write could pair a
// permanent value with the expiry time of an earlier one, and the imported key would then disappear.
func (k Key) readTransaction() [][]string {
	name := string(k.Name)
	commands := [][]string{{"MULTI"}, {"TYPE", name}, {"PEXPIRETIME", name}, {"DUMP", name}}
	isSmall := 0 < k.Memory && k.Memory <= maxReadable
	if read := forms[k.kind].read; read != nil && isSmall {
		commands = append(commands, slices.Concat(read[:1], []string{name}, read[1:]))
	}
	return append(commands, []string{"EXEC"})
}

// record converts the replies to readTransaction. It returns nil if the key no longer exists.
func (k Key) record(replies []client.Reply) (*record, error) {
	results := replies[len(replies)-1]
	kind, expiry, dump, elements := results.At(0), results.At(1), results.At(2), results.At(3)
	for _, reply := range slices.Concat(replies, []client.Reply{kind, expiry, dump}) {
		if reply.Err != nil {
			return nil, reply.Err
		}
	}
	if dump.Text == "" {
		return nil, nil
	}
	r := &record{Type: kind.Text, ExpiresAt: max(expiry.Int(), 0), Dump: []byte(dump.Text)}
	r.setName(string(k.Name))
	f, known := forms[r.Type]
	switch {
	case !known, r.Dump[0] >= rdb.FirstOwnType: // the newer RDB types hold more than elements, such as field TTLs
	case len(r.Dump) > maxReadable:
		r.makePortable()
	case f.shape == scalar:
		r.setValue(scalarInDump(r.Dump))
	default:
		r.setValue(elements.Texts()) // empty if the key is large, or changed type since the scan
	}
	return r, nil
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
