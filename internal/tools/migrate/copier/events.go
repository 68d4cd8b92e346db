package copier

import (
	"context"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"sigrun/internal/net/client"
	"sigrun/internal/tools/shared/remote"
)

// eventFeed is a subscription to keyspace events. Its offset counts the replies to PING, each of which follows the
// events of all earlier writes.
type eventFeed struct {
	conn         *client.Conn
	addr         string
	pings, pongs int64
	lapsed       dbKey // the hash whose fields have expired in the last event
}

const (
	eventPrefix    = "__keyevent@"
	eventsPerBatch = 4096
)

// subscribe returns a feed of a server's keyspace events, which closes when ctx ends. If the server refuses the
// subscription, the feed has no events.
func subscribe(ctx context.Context, server *remote.Conn) (feed, error) {
	f := &eventFeed{addr: server.Addr}
	limited, cancel := context.WithTimeout(ctx, server.Timeout)
	defer cancel()
	var err error
	if f.conn, err = server.Connect(limited); err != nil {
		return nil, f.failure(err)
	}
	context.AfterFunc(ctx, f.close)
	defer context.AfterFunc(limited, f.close)()
	_, err = f.conn.Pipeline(
		remote.Command{"CLIENT", "SETNAME", remote.DefaultName},
		remote.Command{"PSUBSCRIBE", eventPrefix + "*"},
	)
	return f, f.failure(err)
}

func (f *eventFeed) failure(err error) error {
	if err == nil {
		return nil
	}
	return fmt.Errorf("%w from the keyspace events of %s: %v", remote.ErrDisconnected, f.addr, err)
}

func (f *eventFeed) next() (b batch, err error) {
	for hasMore := true; hasMore; hasMore = f.conn.In.Buffered() > 0 && len(b.effects) < eventsPerBatch {
		reply, err := f.conn.Receive()
		if err != nil {
			return b, f.failure(err)
		}
		if reply.At(0).Text != "pmessage" {
			f.pongs++
		} else if e, ok := f.parseWrite(reply); ok {
			b.effects = append(b.effects, e)
		}
	}
	b.end.Offset = f.pongs
	return b, nil
}

// ignoredEvents are not caused by writes: the target expires keys by itself, and our own reads cause misses.
var ignoredEvents = []string{"expired", "hexpired", "keymiss"}

// parseWrite returns the write behind a message on __keyevent@DB__:EVENT. The event stands for the command.
func (f *eventFeed) parseWrite(pmessage client.Reply) (e *effect, ok bool) {
	channel, name := pmessage.At(2).Text, pmessage.At(3).Text
	number, event, _ := strings.Cut(strings.TrimPrefix(channel, eventPrefix), "__:")
	db, err := strconv.Atoi(number)
	key := dbKey{db, name}
	endsLapse := event == "del" && key == f.lapsed
	f.lapsed = dbKey{}
	if event == "hexpired" {
		f.lapsed = key
	}
	e = &effect{action: refreshKeys, keys: []dbKey{key}, command: remote.Command{event}}
	return e, err == nil && !endsLapse && !slices.Contains(ignoredEvents, event)
}

func (f *eventFeed) end(context.Context, *remote.Conn) (int64, error) {
	f.pings++
	return f.pings, f.failure(f.conn.Send(remote.Command{"PING"}))
}

func (f *eventFeed) close() { f.conn.Close() }
