package dataset

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

	"sigrun/internal/base/hashslot"
	"sigrun/internal/base/rng"
	"sigrun/internal/net/client"
	"sigrun/internal/tools/shared/remote"
)

// Trial finds out whether a target would take keys and function libraries, and leaves its data as it is.
//
// It sends the target each value with RESTORE and an expiry time in the past. The server then makes all its checks:
// the rights of the user, the size of the request, the format, and the module that has to decode the value. But it
// stores nothing. So the trial needs no knowledge of what a server may refuse.
//
// A Trial is not safe for concurrent use.
type Trial struct {
	// Unsupported has, by the name that TYPE gives, the first key that the target cannot hold, with the reason. The
	// other keys of such a type are not tried.
	Unsupported map[string]error

	target  *remote.Conn
	version int // the RDB version that the target reads
	slots   *hashslot.SlotSet
	name    string // a random name that is unused on the target
	full    bool   // the target is above its maxmemory
}

// NewTrial returns a trial of target, which has that INFO. slots are those that it serves, or nil outside of a cluster.
func NewTrial(target *remote.Conn, info client.Info, slots *hashslot.SlotSet) *Trial {
	const randomDigits = 12
	name := "sigrun_trial_" + rng.Hex(randomDigits)
	return &Trial{Unsupported: map[string]error{}, target: target, version: DumpVersion(info), slots: slots, name: name}
}

// Name returns a word that nothing on the target is named by.
func (t *Trial) Name() string { return t.name }

// dumped is a source key with its type and DUMP payload.
type dumped struct{ key, kind, payload string }

// TryKeys tries keys of the database that source has selected in the target's database db, and returns how many bytes
// their payloads have. A failure that is not about the type of a value is an error, which names the key.
func (t *Trial) TryKeys(ctx context.Context, source *remote.Conn, db int, keys []string) (bytes int64, err error) {
	if err := t.target.Select(ctx, db); err != nil {
		return 0, err
	}
	for batch := range slices.Chunk(keys, DumpBatch) {
		values, err := t.dump(ctx, source, batch)
		if err != nil {
			return 0, err
		}
		var whole []dumped
		for _, v := range values {
			bytes += int64(len(v.payload))
			if !isLarge(v.payload, t.version) || !t.takesPieces(ctx, v) {
				whole = append(whole, v)
			}
		}
		if err := t.tryValues(ctx, whole); err != nil {
			return 0, err
		}
	}
	return bytes, nil
}

// takesPieces reports whether the target has the commands that build a large value, and allows them. It queues one of
// each in a transaction that it discards.
func (t *Trial) takesPieces(ctx context.Context, v dumped) bool {
	name := nameAfter(v.key, t.name, t.slots)
	commands := []remote.Command{{"EXISTS", name}, {"PEXPIREAT", name, "1"}, {"RENAME", name, name}, {"UNLINK", name}}
	err := eachPiece(v.payload, name, func(piece []remote.Command) error {
		for _, command := range piece {
			if !slices.ContainsFunc(commands, func(c remote.Command) bool { return c[0] == command[0] }) {
				commands = append(commands, command)
			}
		}
		return nil
	})
	defer t.target.Close()
	if _, refusal := t.target.Do(ctx, "MULTI"); err != nil || refusal != nil { // the commands must not run
		return false
	}
	replies, err := t.target.Pipeline(ctx, commands...)
	isRefused := func(r client.Reply) bool { return r.Err != nil && !remote.Refused(r.Err, "OOM") }
	return err == nil && !slices.ContainsFunc(replies, isRefused)
}

// dump returns those keys that are still worth trying.
func (t *Trial) dump(ctx context.Context, source *remote.Conn, keys []string) (values []dumped, err error) {
	replies, err := source.Pipeline(ctx, append(remote.ForKeys("TYPE", keys), remote.ForKeys("DUMP", keys)...)...)
	if err != nil {
		return nil, err
	}
	for i, key := range keys {
		kind, payload := replies[i], replies[len(keys)+i]
		err := cmp.Or(kind.Err, payload.Err)
		if err != nil && !remote.Refused(err, "can't hold") { // Sigrun's error if its rdb-version is too old
			return nil, err
		}
		if payload.Nil || t.Unsupported[kind.Text] != nil {
			continue
		}

		v := dumped{key, kind.Text, payload.Text}
		if err == nil {
			v.payload, err = Convert(v.payload, t.version)
		}
		if err != nil {
			t.Unsupported[v.kind] = t.failure(v, err)
			continue
		}
		values = append(values, v)
	}
	return values, nil
}

func (t *Trial) tryValues(ctx context.Context, values []dumped) error {
	if err := t.target.LiftLimits(ctx); err != nil {
		return err
	}
	var commands []remote.Command
	for _, v := range values {
		commands = append(commands, t.restoreCommand(v))
	}
	replies, err := t.target.Pipeline(ctx, commands...)
	if err != nil {
		return cmp.Or(context.Cause(ctx), t.explainHangUp(values, err))
	}

	for i, v := range values {
		switch err := replies[i].Err; {
		case err == nil:
		case remote.Refused(err, "OOM") && !t.full:
			t.full = true
			return t.tryValues(ctx, values[i:])
		case remote.Refused(err, "Bad data format", "payload version", "foreign data type"):
			t.Unsupported[v.kind] = cmp.Or(t.Unsupported[v.kind], t.failure(v, err))
		case remote.Refused(err, "Protocol error"): // the server closes the connection after this reply
			return t.explainHangUp(values[i:i+1], err)
		case t.full:
			return fmt.Errorf("%w (it is above its maxmemory, so the trial needs a script)", t.failure(v, err))
		default:
			return t.failure(v, err)
		}
	}
	return nil
}

// restoreWhenFull runs RESTORE on a server that refuses it for lack of memory, until its data has been deleted.
const restoreWhenFull = "#!lua flags=allow-oom\nreturn redis.pcall('RESTORE', KEYS[1], 1, ARGV[1], 'ABSTTL')"

func (t *Trial) restoreCommand(v dumped) remote.Command {
	// The key itself will not do: if it exists, RESTORE either deletes it or does not look at the value.
	key := nameAfter(v.key, t.name, t.slots)
	if t.full {
		return remote.Command{"EVAL", restoreWhenFull, "1", key, v.payload}
	}
	return remote.Command{"RESTORE", key, "1", v.payload, "ABSTTL"}
}

// explainHangUp names the value that has probably made the target close the connection, because it is too large.
func (t *Trial) explainHangUp(values []dumped, hangUp error) error {
	const smallestLimit = 1 << 20 // minimum of proto-max-bulk-len and client-query-buffer-limit
	var largest dumped
	for _, v := range values {
		if len(v.payload) > len(largest.payload) {
			largest = v
		}
	}
	if len(largest.payload) < smallestLimit {
		return hangUp
	}
	return fmt.Errorf("%w\nIt has %d bytes; see proto-max-bulk-len and client-query-buffer-limit",
		t.failure(largest, hangUp), len(largest.payload))
}

func (t *Trial) failure(v dumped, cause error) error {
	return fmt.Errorf("%s cannot restore the key %.100q, of the type %s: %w", t.target.Addr, v.key, v.kind, cause)
}

// TryLibrary returns the target's refusal of a function library, or nil.
//
// It loads the code under another name, and with a last line that fails. If the server gets as far as that line, it
// has compiled and run all the others. A server above its maxmemory shows only whether it allows the command.
func (t *Trial) TryLibrary(ctx context.Context, code string) error {
	header, body, _ := strings.Cut(code, "\n")
	engine, _, _ := strings.Cut(header, " ")
	missingFunction := t.name + "_passed"
	_, err := t.target.Do(ctx, "FUNCTION", "LOAD", engine+" name="+t.name+"\n"+body+"\n"+missingFunction+"()")
	switch {
	case err == nil: // the library returned before our failing line, so it was loaded
		_, err = t.target.Do(ctx, "FUNCTION", "DELETE", t.name)
	case remote.Refused(err, missingFunction, "already exists", "OOM"):
		err = nil
	}
	return err
}
