package exec

import (
	"strconv"

	"sigrun/internal/command"
	"sigrun/internal/config"
	"sigrun/internal/notify/pubsub"
)

// keyspaceEvents publishes keyspace events.
type keyspaceEvents struct {
	w       *worker
	hub     *pubsub.Hub
	setting int64 // notify-keyspace-events
	inGroup bool  // the server is a member of a quorum group
	channel []byte
}

// The bits of notify-keyspace-events that choose channels.
const (
	keyChannels   = config.NotifyKeyspace | config.NotifyKeyevent
	fieldChannels = config.NotifySubkeyspace | config.NotifySubkeyevent | config.NotifySubkeyspaceItem |
		config.NotifySubkeyspaceEvent
)

// configure applies a value of notify-keyspace-events. It returns e, or nil if that value
// publishes nothing.
func (e *keyspaceEvents) configure(setting int64) command.Events {
	e.setting = setting
	if setting&(keyChannels|fieldChannels) == 0 {
		return nil
	}
	return e
}

// Wants implements command.Events.
func (e *keyspaceEvents) Wants(classes command.EventClass) bool {
	return e.setting&keyChannels != 0 && e.setting&settingBits(classes) != 0 && !e.hub.NoSubscribers()
}

// KeyEvent implements command.Events.
func (e *keyspaceEvents) KeyEvent(class command.EventClass, event string, key []byte, db int) {
	if !e.Wants(class) || e.isImported(key) {
		return
	}
	defer e.w.turn.resumeSection(e.w.turn.endSection())
	if e.setting&config.NotifyKeyspace != 0 {
		e.publish("__keyspace@", db, key, []byte(event))
	}
	if e.setting&config.NotifyKeyevent != 0 {
		e.publish("__keyevent@", db, []byte(event), key)
	}
}

// isImported reports whether key is being imported into this quorum group, which does not serve it yet. Its events are
// suppressed: they would duplicate those of the source, or report writes that the source never commits. A node with a
// cluster bus does send them, as Valkey does.
func (e *keyspaceEvents) isImported(key []byte) bool { return e.inGroup && e.w.tx.Hidden(key) }

// publish sends a message to a channel such as __keyspace@0__:key.
func (e *keyspaceEvents) publish(prefix string, db int, suffix, message []byte) {
	e.channel = strconv.AppendInt(append(e.channel[:0], prefix...), int64(db), 10)
	e.channel = append(append(e.channel, "__:"...), suffix...)
	e.w.messages.publisher.Notify(e.channel, message)
	if cap(e.channel) > maxKeptMessage {
		e.channel = nil
	}
}

// classBits has the bit of notify-keyspace-events for each bit of command.EventClass.
var classBits = [...]int64{
	config.NotifyGeneric, config.NotifyString, config.NotifyList, config.NotifySet, config.NotifyHash,
	config.NotifyZSet, config.NotifyExpired, config.NotifyEvicted, config.NotifyStream, config.NotifyKeyMiss,
	config.NotifyModule, config.NotifyNew, config.NotifyOverwritten, config.NotifyTypeChanged,
	config.NotifyArray, config.NotifyPathHash,
}

func settingBits(classes command.EventClass) (bits int64) {
	for i := 0; classes != 0; i, classes = i+1, classes>>1 {
		if classes&1 != 0 {
			bits |= classBits[i]
		}
	}
	return bits
}
