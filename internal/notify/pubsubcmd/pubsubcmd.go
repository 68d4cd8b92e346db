// Package pubsubcmd implements the SUBSCRIBE and PUBLISH commands and PUBSUB.
// internal/notify/pubsub tracks the subscriptions, and the executor changes the state of the
// calling connection.
package pubsubcmd

import (
	"sigrun/internal/base/glob"
	"sigrun/internal/command"
	"sigrun/internal/net/resp"
	"sigrun/internal/notify/pubsub"
)

// Handlers returns the handlers of this package by the names of their rows.
func Handlers() map[string]command.Handler {
	return map[string]command.Handler{
		"subscribe":            subscribe(pubsub.Channel),
		"psubscribe":           subscribe(pubsub.Pattern),
		"ssubscribe":           subscribe(pubsub.Shard),
		"unsubscribe":          unsubscribe(pubsub.Channel),
		"punsubscribe":         unsubscribe(pubsub.Pattern),
		"sunsubscribe":         unsubscribe(pubsub.Shard),
		"publish":              publish(pubsub.Channel),
		"spublish":             publish(pubsub.Shard),
		"pubsub|channels":      channels(pubsub.Channel),
		"pubsub|shardchannels": channels(pubsub.Shard),
		"pubsub|numsub":        listeners(pubsub.Channel),
		"pubsub|shardnumsub":   listeners(pubsub.Shard),
		"pubsub|numpat":        patterns,
		"pubsub|help":          help,
	}
}

// Session is what the commands need of the connection that calls them
// (command.Ctx.Caller).
type Session interface {
	Hub() *pubsub.Hub
	Subscribe(k pubsub.Kind, name []byte)
	// Unsubscribe and UnsubscribeOldest see to it that what was published before
	// reaches the client before anything else.
	Unsubscribe(k pubsub.Kind, name []byte)
	UnsubscribeOldest(k pubsub.Kind) (name []byte)
	Subscriptions(k pubsub.Kind) int
	Publish(k pubsub.Kind, channel, message []byte) (receivers int)
	// Confirm sends what f writes also to a client that wants no replies.
	Confirm(c *command.Ctx, f func(w *resp.Writer))
}

func session(c *command.Ctx) Session { return c.Caller.(Session) }

// count is the number of subscriptions in a confirmation. Shard channels are counted separately.
func count(s Session, k pubsub.Kind) int {
	if k == pubsub.Shard {
		return s.Subscriptions(k)
	}
	return s.Subscriptions(pubsub.Channel) + s.Subscriptions(pubsub.Pattern)
}

// confirm sends the reply to a subscribe or unsubscribe. A nil name is sent as null.
func confirm(c *command.Ctx, k pubsub.Kind, name []byte) {
	s := session(c)
	s.Confirm(c, func(w *resp.Writer) {
		w.Push(3)
		w.BulkString(c.Spec.Name)
		if name == nil {
			w.Null()
		} else {
			w.Bulk(name)
		}
		w.Int(int64(count(s, k)))
	})
}

// errNested is the reply to SSUBSCRIBE inside a transaction.
const errNested = command.ReplyError("ERR SSUBSCRIBE isn't allowed for a DENY BLOCKING client")

// subscribe is SUBSCRIBE channel [channel ...] and its like.
func subscribe(k pubsub.Kind) command.Handler {
	return func(c *command.Ctx) error {
		if k == pubsub.Shard && c.Nested() {
			return errNested
		}
		for _, name := range c.Argv[1:] {
			session(c).Subscribe(k, name)
			confirm(c, k, name)
		}
		return nil
	}
}

// unsubscribe is UNSUBSCRIBE [channel ...] and its like.
func unsubscribe(k pubsub.Kind) command.Handler {
	return func(c *command.Ctx) error {
		s := session(c)
		for _, name := range c.Argv[1:] {
			s.Unsubscribe(k, name)
			confirm(c, k, name)
		}
		if len(c.Argv) > 1 {
			return nil
		}
		name := s.UnsubscribeOldest(k)
		confirm(c, k, name)
		for name != nil {
			name = s.UnsubscribeOldest(k)
			if name != nil {
				confirm(c, k, name)
			}
		}
		return nil
	}
}

// publish is PUBLISH channel message, and SPUBLISH.
func publish(k pubsub.Kind) command.Handler {
	return func(c *command.Ctx) error {
		c.W.Int(int64(session(c).Publish(k, c.Argv[1], c.Argv[2])))
		return nil
	}
}

// channels is PUBSUB CHANNELS [pattern], and PUBSUB SHARDCHANNELS.
func channels(k pubsub.Kind) command.Handler {
	return func(c *command.Ctx) error {
		if len(c.Argv) > 3 {
			return c.ErrUsage()
		}
		var fit [][]byte
		session(c).Hub().Each(k, func(name []byte) {
			if len(c.Argv) == 2 || glob.Match(c.Argv[2], name) {
				fit = append(fit, name)
			}
		})
		c.W.Array(len(fit))
		for _, name := range fit {
			c.W.Bulk(name)
		}
		return nil
	}
}

// listeners is PUBSUB NUMSUB [channel ...], and PUBSUB SHARDNUMSUB.
func listeners(k pubsub.Kind) command.Handler {
	return func(c *command.Ctx) error {
		names := c.Argv[2:]
		c.W.Array(2 * len(names))
		for _, name := range names {
			c.W.Bulk(name)
			c.W.Int(int64(session(c).Hub().Listeners(k, name)))
		}
		return nil
	}
}

// patterns is PUBSUB NUMPAT.
func patterns(c *command.Ctx) error {
	c.W.Int(int64(session(c).Hub().Topics(pubsub.Pattern)))
	return nil
}

func help(c *command.Ctx) error {
	c.Help(
		"CHANNELS [<pattern>]",
		"    List the channels that have subscribers, optionally filtered by a pattern.",
		"NUMPAT",
		"    Count the patterns that have subscribers.",
		"NUMSUB [<channel> ...]",
		"    Count each channel's subscribers, excluding pattern subscribers.",
		"SHARDCHANNELS [<pattern>]",
		"    List the shard channels that have subscribers, optionally filtered by a pattern.",
		"SHARDNUMSUB [<shardchannel> ...]",
		"    Count each shard channel's subscribers.",
	)
	return nil
}
