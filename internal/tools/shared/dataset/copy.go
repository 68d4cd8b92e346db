// Package dataset scans the keys of running servers, and copies them from one server to another.
package dataset

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"sigrun/internal/base/clock"
	"sigrun/internal/net/client"
	"sigrun/internal/storage/rdb"
	"sigrun/internal/tools/shared/remote"
)

// DumpBatch is how many whole values are read at a time.
const DumpBatch = 32

// Value is a key of a source with its content.
type Value struct {
	Key     string
	Kind    string // the reply of TYPE; "none" if the key does not exist
	Payload string // the reply of DUMP; "" if the key does not exist, or package dataset does not know its type
	Expiry  int64  // milliseconds since the epoch; not positive if the key does not expire
}

// Dumper reads values from a server. The zero value suits Redis 7.0 and all later servers.
type Dumper struct{ lacksExpireTime bool }

// DumperFor returns the Dumper for the server with that INFO.
func DumperFor(info client.Info) Dumper { return Dumper{DumpVersion(info) < rdb.VersionRedis70} }

// commandsPerKey is how many of a Dumper's commands are about each key.
const commandsPerKey = 3

// Commands returns the commands that read keys.
func (d Dumper) Commands(keys []string) (commands []remote.Command) {
	expiry := "PEXPIRETIME"
	if d.lacksExpireTime {
		expiry = "PTTL"
	}
	for _, key := range keys { // in this order, a key that expires in between is not copied without its expiry
		commands = append(commands, []remote.Command{{expiry, key}, {"TYPE", key}, {"DUMP", key}}...)
	}
	return commands
}

// Parse returns the values in the replies that source has given to Commands, or the first refusal.
func (d Dumper) Parse(source *remote.Conn, keys []string, replies []client.Reply) ([]Value, error) {
	values := make([]Value, len(keys))
	for i, key := range keys {
		own := replies[commandsPerKey*i:]
		expiry, kind, payload := own[0], own[1], own[2]
		if !IsKnownType(kind.Text) {
			payload = client.Reply{}
		}
		if err := cmp.Or(expiry.Err, kind.Err, payload.Err); err != nil {
			return nil, err
		}
		values[i] = Value{Key: key, Kind: kind.Text, Payload: payload.Text, Expiry: expiry.Int()}
		if d.lacksExpireTime && expiry.Int() >= 0 {
			values[i].Expiry += source.Now()
		}
	}
	return values, nil
}

// Convert returns a payload for a server that reads an RDB version. It converts only the format of Valkey 9. The error
// is an *rdb.UnsupportedError.
func Convert(payload string, version int) (string, error) {
	if version == rdb.Version || rdb.PayloadVersion(payload) != rdb.Version {
		return payload, nil
	}
	converted, err := rdb.DowngradeDump([]byte(payload), version, nil)
	return string(converted), err
}

// restoreAll writes values to the selected database of a server that reads an RDB version, and deletes the keys of
// those without a payload. With keepExisting, it leaves every key alone that the server has.
func restoreAll(ctx context.Context, target *remote.Conn, version int, values []Value, keepExisting bool) error {
	if err := target.LiftLimits(ctx); err != nil {
		return err
	}
	commands := make([]remote.Command, len(values))
	for i, v := range values {
		var err error
		if v.Payload, err = Convert(v.Payload, version); err != nil {
			return v.failure(err)
		}
		commands[i] = v.command(keepExisting)
		if !isLarge(v.Payload, version) {
			continue
		}
		// The same key may come twice, so the order has to stay.
		if err := sendAll(ctx, target, values[:i], commands[:i]); err != nil {
			return err
		}
		if err = v.restoreInPieces(ctx, target, keepExisting); remote.Unavailable(err) {
			err = sendAll(ctx, target, values[i:], commands[i:i+1]) // the user or the server may have only RESTORE
		} else if err != nil {
			err = v.failure(err)
		}
		if err != nil {
			return err
		}
		return restoreAll(ctx, target, version, values[i+1:], keepExisting)
	}
	return sendAll(ctx, target, values, commands)
}

// sendAll sends the command for each value.
func sendAll(ctx context.Context, target *remote.Conn, values []Value, commands []remote.Command) error {
	replies, err := sendRetryingOOM(ctx, target, commands)
	for i, reply := range replies {
		if reply.Err != nil && !remote.Refused(reply.Err, "BUSYKEY") {
			return values[i].failure(reply.Err)
		}
	}
	return err
}

func (v Value) failure(cause error) error {
	return fmt.Errorf("cannot copy the key %.100q: %w", v.Key, cause)
}

// command returns the command that gives the target the value.
func (v Value) command(keepExisting bool) remote.Command {
	restore := remote.Command{"RESTORE", v.Key, strconv.FormatInt(max(v.Expiry, 0), 10), v.Payload, "ABSTTL", "REPLACE"}
	switch {
	case v.Payload == "" && keepExisting:
		return remote.Command{"PING"} // keeps the replies in step with the keys
	case v.Payload == "":
		return remote.Command{"UNLINK", v.Key}
	case keepExisting:
		return restore[:len(restore)-1]
	}
	return restore
}

// oomTimeout is how long a target may refuse all writes for lack of memory. Sigrun does so for a moment when it has to
// compress much.
const oomTimeout = 3 * time.Second

// sendRetryingOOM pipelines the commands to the target. It retries from the first OOM reply while the target frees
// memory, and gives up after oomTimeout without progress.
func sendRetryingOOM(ctx context.Context, target *remote.Conn, commands []remote.Command) ([]client.Reply, error) {
	replies := make([]client.Reply, len(commands))
	sent, giveUpAt := 0, clock.Real.Mono().Add(oomTimeout)
	err := remote.Poll(ctx, func() (done bool, err error) {
		latest, err := target.Pipeline(ctx, commands[sent:]...)
		copy(replies[sent:], latest)
		refused := slices.IndexFunc(latest, func(r client.Reply) bool { return remote.Refused(r.Err, "OOM") })
		if refused > 0 {
			sent, giveUpAt = sent+refused, clock.Real.Mono().Add(oomTimeout)
		}
		return refused < 0 || clock.Real.Mono() > giveUpAt, err
	})
	return replies, err
}

// dumpVersions has the RDB version that servers read from a release on. The first row that applies wins.
var dumpVersions = []struct {
	field        string // INFO field with the server's version
	major, minor int
	rdb          int
}{
	{"sigrun_version", 0, 0, rdb.Version},
	{"valkey_version", 9, 2, rdb.VersionValkey92},
	{"valkey_version", 9, 1, rdb.Version},
	{"valkey_version", 9, 0, rdb.VersionValkey90},
	{"redis_version", 8, 8, rdb.VersionRedis88},
	{"redis_version", 8, 6, rdb.VersionRedis86},
	{"redis_version", 7, 4, rdb.VersionRedis74},
	{"redis_version", 7, 2, rdb.VersionRedis72}, // also what older Valkeys say
	{"redis_version", 7, 0, rdb.VersionRedis70},
}

// DumpVersion returns the newest RDB version that the server with that INFO reads, among those that Sigrun writes.
func DumpVersion(info client.Info) int {
	for _, v := range dumpVersions {
		var major, minor int
		_, err := fmt.Sscanf(info[v.field], "%d.%d", &major, &minor)
		if err == nil && cmp.Or(major-v.major, minor-v.minor) >= 0 {
			return v.rdb
		}
	}
	return rdb.VersionRedis5
}

// knownTypes are the replies of TYPE whose values can be compared, and so are copied.
var knownTypes = strings.Fields(`none string list zset set hash stream array pathhash ReJSON-RL TSDB-TYPE vectorset
	MBbloom-- MBbloomCF bloomfltr CMSk-TYPE TopK-TYPE TDIS-TYPE trietype0`)

// IsKnownType reports whether values of a type, as TYPE names it, can be copied and compared.
func IsKnownType(kind string) bool { return slices.Contains(knownTypes, kind) }
