package deployment

import (
	"cmp"
	"context"
	"errors"
	"strconv"
	"time"

	"sigrun/internal/base/clock"
	"sigrun/internal/tools/shared/remote"
)

// ErrPauseEnded is in the error of a Pause that has run out.
var ErrPauseEnded = errors.New("the pause has run out")

// Pause calls work while the writes to some primaries wait, and ends its context after limit.
//
// The pause has a timeout, and is never extended. So the servers end it themselves if this process dies.
func Pause(ctx context.Context, primaries []*remote.Conn, limit time.Duration, work func(context.Context) error) error {
	sendAll := func(command ...string) error {
		failures := make([]error, len(primaries))
		// Without an interruption, so that no PAUSE arrives after its UNPAUSE, and no dead server keeps the others
		// paused.
		limited, cancel := context.WithTimeout(context.WithoutCancel(ctx), limit)
		defer cancel()
		_ = Each(limited, primaries, func(ctx context.Context, i int, c *remote.Conn) error {
			_, failures[i] = c.Do(ctx, command...)
			return nil
		})
		return cmp.Or(failures...)
	}

	end := clock.Real.Mono().Add(limit) // before any server's pause begins, so it also comes first
	limited, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	defer sendAll("CLIENT", "UNPAUSE") // if that fails, the pause runs out
	err := sendAll("CLIENT", "PAUSE", strconv.FormatInt(limit.Milliseconds(), 10), "WRITE")
	if err == nil {
		err = work(limited)
	}
	if ctx.Err() == nil && clock.Real.Mono() >= end { // the timer can fire late, and a dial has its own error
		return ErrPauseEnded
	}
	return err
}
