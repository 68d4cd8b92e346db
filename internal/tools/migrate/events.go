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

const eventPrefix = "__keyevent@"

// subscribe turns keyspace events on if they are off. Any other choice belongs to an
// application. Where CONFIG is forbidden the provider may have turned them on.
func (s *scanner) subscribe(ctx context.Context) error {
	const name = "notify-keyspace-events"
	classes, err := s.Source.Do(ctx, "CONFIG", "GET", name)
	if err == nil && classes.At(1).Text == "" {
		err = s.sourceSettings.set(ctx, setting{name, "AE"}) // as CONFIG GET spells it
	}
	if err != nil && !remote.Refused(err) {
		return err
	}
	s.events = &remote.Conn{Endpoint: s.Source.Endpoint, Timeout: s.Source.Timeout}
	if _, err := s.events.Do(ctx, "PSUBSCRIBE", eventPrefix+"*"); err != nil {
		return s.dropEvents(ctx, err)
	}
	return nil
}

func (s *scanner) unsubscribe() {
	if s.events != nil {
		s.events.Close()
	}
}

// dropEvents gives up the subscription. It fails only if ctx has ended.
func (s *scanner) dropEvents(ctx context.Context, reason error) error {
	s.events.Close()
	s.events = nil
	if ctx.Err() == nil {
		s.say(Copying, "Going on without keyspace events (%v).", reason)
	}
	return context.Cause(ctx)
}

// maxEvents is the longest backlog of events that is worth following. Beyond it, clients write
// faster than we copy.
const maxEvents = 50_000

// followEvents copies the keys that events have named so far, and counts the clients' writes.
func (s *scanner) followEvents(ctx context.Context) (writes int, err error) {
	if s.events == nil {
		return 0, nil
	}
	isPong := func(reply client.Reply) bool { return reply.At(0).Text != "pmessage" }
	messages, err := s.events.Flush(ctx, isPong)
	if len(messages) > maxEvents {
		err = errors.New("there are too many")
	}
	if err != nil {
		return len(messages), s.dropEvents(ctx, err)
	}

	changed := map[int][]string{}
	for _, message := range messages {
		if written, ok := parseWrite(message); ok {
			changed[written.db] = append(changed[written.db], written.key)
			writes++
		}
	}
	for db, keys := range changed {
		slices.Sort(keys)
		if err := s.copyKeys(ctx, db, slices.Compact(keys)); err != nil {
			return 0, err
		}
	}
	return writes, nil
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
