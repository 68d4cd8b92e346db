package copier

import (
	"context"
	"fmt"
	"slices"

	"sigrun/internal/net/client"
	"sigrun/internal/tools/shared/remote"
	"sigrun/internal/tools/shared/replstream"
)

// feed tells a worker about the writes to its source.
type feed interface {
	// next returns what has arrived, which may be nothing. It returns soon after the end of the worker's context.
	next() (batch, error)
	// end returns an offset that the batches reach once they have all writes so far. conn leads to the source. It may
	// run concurrently with next.
	end(ctx context.Context, conn *remote.Conn) (int64, error)
	close()
}

// batch is the effects of whole transactions.
type batch struct {
	effects []*effect
	end     position // after the last effect
}

const (
	readSize = 256 << 10
	// queuedBatches is how many batches may wait for a worker. Beyond that, the source has to buffer its stream.
	queuedBatches = 64
)

// readBatches passes on the batches of a feed until it fails or ctx ends, and then closes the feed.
func readBatches(ctx context.Context, f feed, batches chan<- batch) error {
	defer f.close()
	var last position
	for ctx.Err() == nil {
		b, err := f.next()
		if err != nil {
			return err
		}
		if len(b.effects) == 0 && b.end == last {
			continue
		}
		last = b.end
		select {
		case batches <- b:
		case <-ctx.Done():
		}
	}
	return context.Cause(ctx)
}

// streamFeed is a replication stream.
type streamFeed struct {
	stream  *remote.Feed
	scanner *replstream.Scanner
	input   []byte    // the stream from the scanner's offset on
	open    []*effect // the effects of a transaction that has not arrived in full
}

func newStreamFeed(stream *remote.Feed, start position) *streamFeed {
	return &streamFeed{stream: stream, scanner: replstream.NewScanner(start)}
}

func (f *streamFeed) next() (b batch, err error) {
	f.input = slices.Grow(f.input, readSize)
	n, err := f.stream.Read(f.input[len(f.input):cap(f.input)])
	if err != nil {
		return b, err
	}
	f.input = f.input[:len(f.input)+n]

	start := f.scanner.Offset()
	var entry replstream.Entry
	for {
		unread := f.input[f.scanner.Offset()-start:]
		switch ok, err := f.scanner.Next(unread, &entry); {
		case err != nil:
			return b, fmt.Errorf("the replication stream is malformed after %v: %w", f.scanner.Whole, err)
		case !ok:
			f.input = append(f.input[:0], unread...)
			b.end = f.scanner.Whole
			return b, nil
		case entry.IsEffect:
			f.open = append(f.open, parseEffect(entry.DB, entry.Args, f.scanner.Offset()))
		}
		if f.scanner.Whole.Offset == f.scanner.Offset() {
			b.effects, f.open = append(b.effects, f.open...), f.open[:0]
		}
	}
}

// askOffset is the command whose reply has a primary's replication offset.
var askOffset = remote.Command{"ROLE"}

func parseOffset(reply client.Reply, from *remote.Conn) (int64, error) {
	if reply.Err == nil && reply.At(0).Text != "master" {
		return 0, fmt.Errorf("%w from %s, which is no longer a primary", remote.ErrDisconnected, from.Addr)
	}
	return reply.At(1).Int(), reply.Err
}

func (f *streamFeed) end(ctx context.Context, conn *remote.Conn) (int64, error) {
	reply, err := conn.Do(ctx, askOffset...)
	if err != nil {
		return 0, err
	}
	return parseOffset(reply, conn)
}

func (f *streamFeed) close() { f.stream.Close() }
