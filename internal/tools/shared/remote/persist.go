package remote

import (
	"context"
	"errors"
	"fmt"

	"sigrun/internal/net/client"
)

// ErrNotOnDisk is in the error of a server that keeps files, but may lack its latest data there.
var ErrNotOnDisk = errors.New("the data may not be on disk")

// Persist waits until the files of a primary have its data, if it keeps any. An AOF is useless until its first rewrite
// has ended, and the next save point may be an hour away. It does nothing on a server that hides its settings.
func (c *Conn) Persist(ctx context.Context) error {
	replies, err := c.Pipeline(ctx, Command{"CONFIG", "GET", "save"}, Command{"INFO"})
	if err != nil || replies[0].At(1).Nil || client.ParseInfo(replies[1].Text).InGroup() {
		return err
	}
	hasSavePoints, hasSaved := replies[0].At(1).Text != "", false
	err = Poll(ctx, func() (bool, error) {
		info, err := c.Info(ctx, "persistence")
		hasAOF := info["aof_enabled"] == "1"
		hasFailed := hasAOF && (info["aof_last_bgrewrite_status"] != "ok" || info["aof_last_write_status"] != "ok")
		switch {
		case err != nil, info["rdb_bgsave_in_progress"] == "1", info["aof_rewrite_in_progress"] == "1":
			return false, err
		case !hasAOF && hasSavePoints && !hasSaved:
			_, err := c.Do(ctx, "BGSAVE")
			if Refused(err, "in progress", "is active") { // another save has just begun
				return false, nil
			}
			hasSaved = true
			return false, err
		case hasFailed, hasSaved && info["rdb_last_bgsave_status"] != "ok":
			return false, fmt.Errorf("%w: %s cannot write its files; see its log", ErrNotOnDisk, c.Addr)
		}
		return info["aof_rewrite_scheduled"] != "1", nil
	})
	if Refused(err) && !MayBeFailover(err) {
		return fmt.Errorf("%w: %v", ErrNotOnDisk, err)
	}
	return err
}
