package migrate

import (
	"context"
	"errors"
	"slices"
	"strconv"
	"strings"

	"sigrun/internal/net/client"
	"sigrun/internal/tools/migrate/remote"
)

// keyEvents is a subscription to the keyspace events of the source. It is optional: after a failure it has no events.
type keyEvents struct {
	job  *job
	conn *remote.Conn // nil without a subscription
}

const eventPrefix = "__keyevent@"

// subscribe turns keyspace events on if they are off. Any other choice belongs to an application. Where CONFIG is
// forbidden, the provider may have turned them on.
func (e *keyEvents) subscribe(ctx context.Context) error {
	const name = "notify-keyspace-events"
	source := e.job.Source
	classes, err := source.Do(ctx, "CONFIG", "GET", name)
	if err == nil && classes.At(1).Text == "" {
		err = e.job.sourceSettings.set(ctx, setting{name, "AE"}) // as CONFIG GET spells it
	}
	if err != nil && !remote.Refused(err) {
		return err
	}

	e.conn = &remote.Conn{Endpoint: source.Endpoint, Timeout: source.Timeout}
	if _, err := e.conn.Do(ctx, "PSUBSCRIBE", eventPrefix+"*"); err != nil {
		return e.giveUp(ctx, err)
	}
	return nil
}

func (e *keyEvents) close() {
	if e.conn != nil {
		e.conn.Close()
		e.conn = nil
	}
}

// giveUp ends the subscription and tells the user why. It fails only if ctx has ended.
func (e *keyEvents) giveUp(ctx context.Context, reason error) error {
	e.close()
	if ctx.Err() == nil {
		e.job.say(Copying, "Continuing without keyspace events (%v).", reason)
	}
	return context.Cause(ctx)
}

// maxEvents is the longest backlog of events that is worth following. Beyond it, clients write
// faster than we copy.
const maxEvents = 50_000

// take returns the keys that were written since the last call, by database, and the number of writes. If it gives up
// the subscription, it returns no keys and counts each event as a write.
func (e *keyEvents) take(ctx context.Context) (changed map[int][]string, writes int, err error) {
	if e.conn == nil {
		return nil, 0, nil
	}
	isPong := func(reply client.Reply) bool { return reply.At(0).Text != "pmessage" }
	messages, err := e.conn.Flush(ctx, isPong)
	if len(messages) > maxEvents {
		err = errors.New("there are too many")
	}
	if err != nil {
		return nil, len(messages), e.giveUp(ctx, err)
	}

	changed = map[int][]string{}
	for _, message := range messages {
		if written, ok := parseWrite(message); ok {
			changed[written.db] = append(changed[written.db], written.key)
			writes++
		}
	}
	return changed, writes, nil
}

// ignoredEvents are not caused by writes: the target expires keys by itself, and our own reads cause misses.
var ignoredEvents = []string{"expired", "hexpired", "keymiss"}

// parseWrite returns the key that a keyspace event says was written. The channel is __keyevent@DB__:EVENT.
func parseWrite(pmessage client.Reply) (written dbKey, ok bool) {
	channel, key := pmessage.At(2).Text, pmessage.At(3).Text
	number, event, _ := strings.Cut(strings.TrimPrefix(channel, eventPrefix), "__:")
	db, err := strconv.Atoi(number)
	return dbKey{db, key}, err == nil && !slices.Contains(ignoredEvents, event)
}
