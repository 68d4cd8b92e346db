package exec

import (
	"bytes"
	"strconv"

	"sigrun/internal/config"
)

// WantsFields implements command.Events.
func (e *keyspaceEvents) WantsFields() bool {
	return e.setting&fieldChannels != 0 && e.setting&config.NotifyHash != 0 && !e.hub.NoSubscribers()
}

// FieldEvent implements command.Events. The channels and messages are those of Redis 8.8:
//
//	S  __subkeyspace@0__:key             hset|2:f1,6:field2
//	T  __subkeyevent@0__:hset            3:key|2:f1,6:field2
//	I  __subkeyspaceitem@0__:key\nf1     hset, once for each field
//	V  __subkeyspaceevent@0__:hset|key   2:f1,6:field2
func (e *keyspaceEvents) FieldEvent(event string, key []byte, fields [][]byte, db int) {
	if len(fields) == 0 || !e.WantsFields() || e.isImported(key) {
		return
	}
	defer e.w.turn.resumeSection(e.w.turn.endSection())
	name, list := []byte(event), fieldList(fields)
	if e.setting&config.NotifySubkeyspace != 0 {
		e.publish("__subkeyspace@", db, key, withBar(name, list))
	}
	if e.setting&config.NotifySubkeyevent != 0 {
		e.publish("__subkeyevent@", db, name, withBar(appendCounted(nil, key), list))
	}
	if e.setting&config.NotifySubkeyspaceItem != 0 && hasItemEvents(key, len(fields)) {
		for _, field := range fields {
			e.publish("__subkeyspaceitem@", db, bytes.Join([][]byte{key, field}, []byte("\n")), name)
		}
	}
	if e.setting&config.NotifySubkeyspaceEvent != 0 {
		e.publish("__subkeyspaceevent@", db, withBar(name, key), list)
	}
}

// Limits on per-field events, each of which repeats the key. Without them, a 2 MB request could publish 100 GB.
const (
	longKey         = 1 << 10
	maxRepeatedKeys = 64 << 20 // bytes; twice what a subscriber may fall behind by default
)

// hasItemEvents reports whether a change to the given number of fields of key publishes one event per field.
func hasItemEvents(key []byte, fields int) bool {
	isAmbiguous := bytes.ContainsRune(key, '\n') // a line feed also ends the key in the channel's name
	isTooMuch := len(key) > longKey && fields > max(1, maxRepeatedKeys/len(key))
	return !isAmbiguous && !isTooMuch
}

// fieldList joins the fields by commas, each after its length.
func fieldList(fields [][]byte) (list []byte) {
	for i, field := range fields {
		if i > 0 {
			list = append(list, ',')
		}
		list = appendCounted(list, field)
	}
	return list
}

func appendCounted(dst, text []byte) []byte {
	dst = strconv.AppendInt(dst, int64(len(text)), 10)
	return append(append(dst, ':'), text...)
}

func withBar(left, right []byte) []byte { return bytes.Join([][]byte{left, right}, []byte("|")) }
