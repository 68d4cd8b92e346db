package acl

import (
	"crypto/sha256"
	"encoding/binary"
	"fmt"
	"slices"
	"strings"
	"sync/atomic"

	"sigrun/internal/command"
	"sigrun/internal/storage/codec"
)

// valueTypes are the types whose values are compressed. A user can read a type only with a command that returns its
// content, and not with one such as HINCRBY or SISMEMBER. Leaving a reader out is safe: it can only cost a dictionary.
var valueTypes = [...]struct {
	name     string
	category command.Category // of the commands that can write the type
	readers  string
}{
	{"string", command.CatString | command.CatBitmap | command.CatHyperLogLog, "get getdel getex getrange getset mget"},
	{"hash", command.CatHash, "hget hgetall hgetdel hgetex hmget hscan hvals"},
	{"list", command.CatList, "blmove blmpop blpop brpop brpoplpush lindex lmove lmpop lpop lrange rpop rpoplpush"},
	{"set", command.CatSet, "smembers spop srandmember sscan sunion"},
	{"zset", command.CatSortedSet | command.CatGeo, "bzmpop bzpopmax bzpopmin geosearch zmpop zpopmax zpopmin zrange " +
		"zrangebyscore zrevrange zrevrangebyscore zscan"},
	{"stream", command.CatStream, "xrange xread xreadgroup xrevrange"},
	{"ReJSON-RL", command.CatJSON, "json.get json.mget"},
}

// These commands read and write values of any type.
const (
	readsAnyType  = "dump"
	writesAnyType = "copy move rename renamenx restore restore-asking"
)

// typeSet has a bit for each row of valueTypes.
type typeSet uint8

const allTypes typeSet = 1<<len(valueTypes) - 1

// typeAccess is the types whose content a command, or a selector, can read and write.
type typeAccess struct{ reads, writes typeSet }

func typeAccessOf(row *command.Spec) (a typeAccess) {
	isIn := func(names string) bool { return strings.Contains(" "+names+" ", " "+row.Name+" ") }
	for i, t := range valueTypes {
		if isIn(t.readers) || isIn(readsAnyType) {
			a.reads |= 1 << i
		}
		if row.Is(command.Write) && row.Categories&t.category != 0 || isIn(writesAnyType) {
			a.writes |= 1 << i
		}
	}
	return a
}

func (c *Commands) typeAccess(s *selector) (a typeAccess) {
	for n, of := range c.types {
		if s.permits(int32(n)) {
			a.reads |= of.reads
		}
		if s.permits(int32(n)) || s.firstArgs[n] != nil {
			a.writes |= of.writes
		}
	}
	return a
}

// grant says that a user can read or write some types under the keys of one pattern.
type grant struct {
	typeAccess
	pattern  keyPattern
	selector *selector // has the databases
	// reader is a hash of all that the user can read. So a user who gets the rights of another changes no audience, and
	// one whose rights change leaves its dictionaries behind.
	reader codec.Audience
}

func (g *grant) covers(db int, key []byte) bool {
	return (g.selector.allDBs || g.selector.permitsDB(db)) && g.pattern.matches(key)
}

// grantsOf returns the grants of a user. One who can read everything needs none, being in every audience.
func (c *Commands) grantsOf(p *profile) (grants []grant) {
	var readable []string
	for _, s := range p.effective {
		types, patterns := c.typeAccess(s), s.keys
		if s.allDBs && s.readsAll() && types.reads == allTypes {
			return nil
		}
		if s.allKeys {
			patterns = []keyPattern{{access: reads | writes, text: []byte("*"), head: []byte{}}}
		}
		for _, k := range patterns {
			g := grant{pattern: k, selector: s}
			if k.access&reads != 0 && types.reads != 0 {
				g.reads = types.reads
				readable = append(readable, fmt.Sprintf("%q %d %q", k.text, g.reads, s.databaseRule()))
			}
			if k.access&writes != 0 {
				g.writes = types.writes
			}
			if g.reads|g.writes != 0 {
				grants = append(grants, g)
			}
		}
	}
	slices.Sort(readable)
	sum := sha256.Sum256([]byte(strings.Join(slices.Compact(readable), "\n")))
	for i := range grants {
		grants[i].reader = codec.Audience(binary.LittleEndian.Uint64(sum[:]))
	}
	return grants
}

// Audiences tells which values the same users can read. It implements codec.Audiences. A user who is switched off
// counts too, because its connections stay.
type Audiences struct {
	users  *Users
	differ atomic.Bool
	index  atomic.Pointer[grantIndex] // nil after a change of the users, until it is needed
}

// Audiences returns the audiences of us, which follow each change of the users at once.
func (us *Users) Audiences() *Audiences { return &us.audiences }

// changed notes that p, a resolved profile, is about to take effect.
func (a *Audiences) changed(p *profile) {
	a.index.Store(nil)
	if !a.differ.Load() && !p.unrestricted && a.users.commands.grantsOf(p) != nil {
		a.differ.Store(true)
	}
}

// Differ implements codec.Audiences.
func (a *Audiences) Differ() bool { return a.differ.Load() }

// Of implements codec.Audiences.
func (a *Audiences) Of(db int, key []byte, typeName string) (audience codec.Audience) {
	var kind typeSet
	for i := range valueTypes {
		if valueTypes[i].name == typeName {
			kind = 1 << i
		}
	}
	if kind == 0 {
		return codec.Blind
	}
	readers, writers := make([]codec.Audience, 0, 8), make([]codec.Audience, 0, 8)
	a.grants().each(db, key, func(g *grant) {
		if g.reads&kind != 0 {
			readers = append(readers, g.reader)
		} else if g.writes&kind != 0 {
			writers = append(writers, g.reader)
		}
	})
	slices.Sort(readers)
	for _, writer := range writers {
		if _, reads := slices.BinarySearch(readers, writer); !reads {
			return codec.Blind
		}
	}
	for _, reader := range slices.Compact(readers) {
		audience += reader
	}
	return audience
}

// grantIndex finds the grants for a key without trying those of all users.
type grantIndex struct {
	byPrefix map[string][]grant // by the part of the pattern before its first wildcard
	lengths  []int              // of those prefixes, in ascending order
}

// grants returns the index. Several goroutines may build it at once, with the same result.
func (a *Audiences) grants() *grantIndex {
	if index := a.index.Load(); index != nil {
		return index
	}
	index, seen := &grantIndex{byPrefix: map[string][]grant{}}, map[string]bool{}
	for _, u := range a.users.byName {
		for _, g := range a.users.commands.grantsOf(&u.profile) {
			prefix := string(g.pattern.text)
			name := fmt.Sprint(g.reader, g.typeAccess, g.selector.databaseRule(), " ", prefix)
			if seen[name] {
				continue
			}
			seen[name] = true
			if wildcard := strings.IndexAny(prefix, `*?[\`); wildcard >= 0 {
				prefix = prefix[:wildcard]
			}
			index.byPrefix[prefix] = append(index.byPrefix[prefix], g)
			index.lengths = append(index.lengths, len(prefix))
		}
	}
	slices.Sort(index.lengths)
	index.lengths = slices.Compact(index.lengths)
	a.index.Store(index)
	return index
}

// each visits the grants that cover a key.
func (index *grantIndex) each(db int, key []byte, visit func(g *grant)) {
	for _, length := range index.lengths {
		if length > len(key) {
			return
		}
		grants := index.byPrefix[string(key[:length])]
		for i := range grants {
			if grants[i].covers(db, key) {
				visit(&grants[i])
			}
		}
	}
}
