package archive

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"

	"sigrun/internal/sys/vfs"
	"sigrun/internal/tools/shared/replstream"
)

// Head says how far a shard is archived. Segments cannot show that their successors are missing, as in a copy of the
// store that was cut short. So the archiver replaces this file after each segment. Its folder comes before the streams
// in the order in which tools copy files:
//
//	head-5d41402a/1.json
type Head struct {
	End  replstream.Position `json:"end"`
	Time int64               `json:"time"` // the last timestamp, in Unix milliseconds
	// LostAt is since when the archiver has been unable to go on with the shard, in Unix milliseconds, or 0.
	LostAt int64 `json:"lost_at,omitempty"`
}

func headPath(name string, shard int) string {
	return fmt.Sprintf("head-%s/%d.json", hashOf(name), shard)
}

// ReadHead returns the head of a shard of the source with this name. It is nil if the file is missing or damaged.
func (s Store) ReadHead(ctx context.Context, name string, shard int) (*Head, error) {
	content, err := s.readAll(ctx, headPath(name, shard))
	if errors.Is(err, vfs.ErrNotExist) {
		return nil, nil
	}
	head := new(Head)
	if err != nil || json.Unmarshal(content, head) != nil {
		return nil, err
	}
	return head, nil
}

// PutHead replaces the head of a shard. The store must have all that it names.
func (s Store) PutHead(ctx context.Context, name string, shard int, head Head) error {
	return s.Put(ctx, headPath(name, shard), func(w io.Writer) error { return json.NewEncoder(w).Encode(head) })
}

// BeginHeads gives each shard of a backup a head at its snapshot, unless it has one.
func (b *Backup) BeginHeads(ctx context.Context) error {
	for _, base := range b.Alone() {
		head, err := b.store.ReadHead(ctx, b.Name, base.ShardNumber())
		if head == nil && err == nil {
			err = b.store.PutHead(ctx, b.Name, base.ShardNumber(), Head{End: base.End, Time: base.BaseTime()})
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// IsBeyond reports whether the head names later data than the end of a period of its shard.
func (h Head) IsBeyond(p Period) bool {
	if h.End.ID == p.End.ID {
		return h.End.Offset > p.End.Offset
	}
	return h.Time > p.Reach()
}
