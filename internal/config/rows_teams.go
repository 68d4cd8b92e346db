package config

import (
	"fmt"
	"maps"
	"math"
	"slices"
)

// teamRows are the limits of single databases and users.
var teamRows = []row{
	{id: DatabaseMaxMemory, name: "database-maxmemory", kind: byDatabase(teamLimit, 0), flags: Hidden | MultiArg},
	{
		id: DatabaseMaxMemoryPolicy, name: "database-maxmemory-policy", flags: Hidden | MultiArg,
		kind: byDatabase(enum(append(slices.Clone(evictionPolicies), "default")...), int64(len(evictionPolicies))),
	},
	{id: UserMaxClients, name: "user-maxclients", kind: byUser(integer(0, math.MaxUint32)), flags: Hidden | MultiArg},
	{
		id: UserMaxCommandsPerSecond, name: "user-max-commands-per-second", kind: byUser(integer(0, math.MaxUint32)),
		flags: Hidden | MultiArg,
	},
	{id: UserMaxBytesPerSecond, name: "user-max-bytes-per-second", kind: byUser(teamLimit), flags: Hidden | MultiArg},
	{id: UserMaxBulkLen, name: "user-max-bulk-len", kind: byUser(teamLimit), flags: Hidden | MultiArg},
}

// teamLimit is a number of bytes up to a petabyte, so that sums do not overflow.
var teamLimit = size(0, 1<<50)

const (
	// leastDatabaseMemory is the lowest limit of a database. It catches a forgotten unit before that evicts all keys.
	leastDatabaseMemory = 1 << 20
	// LeastRestMemory is what the limits must leave to the other databases. The server itself takes most of it.
	LeastRestMemory = 4 << 20
)

// DatabaseLimits are the settings that have to fit together for databases to have their own memory.
type DatabaseLimits struct {
	MaxMemory uint64
	Limits    map[int]int64 // in bytes
	Policies  map[int]int64 // values of MaxMemoryPolicy
}

// Check returns why the limits cannot be met on a server with so many databases, and with room for that much data. 0 is
// no limit.
func (l DatabaseLimits) Check(databases int, room int64) error {
	var sum int64
	for _, db := range slices.Sorted(maps.Keys(l.Limits)) {
		switch {
		case db >= databases:
			return fmt.Errorf("database-maxmemory names database %d, but the last one is %d", db, databases-1)
		case l.Limits[db] < leastDatabaseMemory:
			return fmt.Errorf("database %d needs a database-maxmemory of at least 1mb, or 0 for none", db)
		}
		sum = min(sum+l.Limits[db], math.MaxInt64/2)
	}
	for _, db := range slices.Sorted(maps.Keys(l.Policies)) {
		if l.Limits[db] == 0 {
			return fmt.Errorf("database %d can have its own policy only with its own memory: give it a "+
				"database-maxmemory, or the database-maxmemory-policy 'default'", db)
		}
	}
	if sum == 0 || room == 0 || sum <= room-LeastRestMemory {
		return nil
	}
	what := "maxmemory is"
	if uint64(room) != l.MaxMemory {
		what = "the memory limit leaves for data only"
	}
	return fmt.Errorf("database-maxmemory adds up to %s, and the other databases need at least 4mb, but %s %s",
		sizeText(uint64(sum)), what, sizeText(uint64(room)))
}

// DatabaseLimits returns the present limits.
func (s *Store) DatabaseLimits() DatabaseLimits { return databaseLimitsOf(s.value) }

// PolicyOf returns the value of MaxMemoryPolicy that applies to the keys of a database.
func (s *Store) PolicyOf(db int) int64 {
	if policy, has := s.ByDatabase(DatabaseMaxMemoryPolicy)[db]; has && s.ByDatabase(DatabaseMaxMemory)[db] > 0 {
		return policy
	}
	return s.Int(MaxMemoryPolicy)
}

func databaseLimitsOf(value func(ID) stored) DatabaseLimits {
	return DatabaseLimits{
		MaxMemory: uint64(value(MaxMemory).num),
		Limits:    value(DatabaseMaxMemory).list.(map[int]int64),
		Policies:  value(DatabaseMaxMemoryPolicy).list.(map[int]int64),
	}
}

// LimitData tells s how much data the process can hold under a value of maxmemory, or 0 for any amount. Without it,
// that is maxmemory itself.
func (s *Store) LimitData(room func(maxMemory uint64) int64) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.room = room
}

// LimitTier has s ask fits before it changes the limits.
func (s *Store) LimitTier(fits func(DatabaseLimits) error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.fitsTier = fits
}

func (s *Store) roomUnder(maxMemory uint64) int64 {
	if s.room != nil {
		return s.room(maxMemory)
	}
	return int64(min(maxMemory, math.MaxInt64))
}

// checkDatabases refuses changes after which the limits of the databases would not fit together.
func (u *update) checkDatabases() error {
	i := slices.IndexFunc(u.changes, func(c change) bool {
		return c.id == MaxMemory || c.id == DatabaseMaxMemory || c.id == DatabaseMaxMemoryPolicy
	})
	if i < 0 {
		return nil
	}
	limits := databaseLimitsOf(func(id ID) stored {
		if at := slices.IndexFunc(u.changes, func(c change) bool { return c.id == id }); at >= 0 {
			return u.changes[at].new
		}
		return u.store.value(id)
	})
	err := limits.Check(u.store.DatabaseCount(), u.store.roomUnder(limits.MaxMemory))
	if err == nil && u.store.fitsTier != nil {
		err = u.store.fitsTier(limits)
	}
	if err != nil {
		return &SetError{u.changes[i].name, err.Error()}
	}
	return nil
}
