// Package valkeyschema reads the definitions of indexes that valkey-search writes: its record in an RDB file, and the
// arguments of FT.INTERNAL_UPDATE. Both hold messages of Protocol Buffers. A definition is translated into the
// arguments of FT.CREATE, so it meets the same checks as one from a client.
//
// The record is:
//
//	lowest version of a reader | number of sections | sections
//	section:    message | supplements, as many as the message says
//	supplement: header | chunks | an empty chunk
//
// The supplements are the content of an index. Sigrun skips them, and builds the index from the keys.
package valkeyschema

import (
	"strconv"
	"strings"

	"sigrun/internal/module/search/schema"
	"sigrun/internal/storage/rdb"
)

// RecordVersion is the only version of the record so far.
const RecordVersion = 1

// The protobuf field numbers of the messages that wrap a definition.
const (
	sectionSupplements = 2
	sectionIndex       = 3 // other sections repeat the definitions for the nodes of a cluster

	entryContent = 4 // a google.protobuf.Any; missing if the index is dropped
	anyValue     = 2
)

// Index is one definition.
type Index struct {
	Name   string
	DB     int
	Schema *schema.Schema // nil if there is an error, or if an update drops the index
	Err    error          // why this server cannot use the definition
}

// ReadRecord returns the definitions in a record, up to its end mark. If r has an error afterwards, the later ones are
// missing.
func ReadRecord(r *rdb.ModuleReader) (indexes []Index) {
	r.Uint() // ignore the reader version: newer versions only add fields and sections
	for left := r.Uint(); left > 0 && r.Err() == nil; left-- {
		section := newMessage(r.String())
		supplements := section.uint(sectionSupplements)
		if *section.err != nil {
			r.Corruptf("Damaged section in the record of valkey-search")
		} else if section.has(sectionIndex) {
			indexes = append(indexes, readIndex(section.message(sectionIndex)))
		}
		skipSupplements(r, supplements)
	}
	return indexes
}

func skipSupplements(r *rdb.ModuleReader, count uint64) {
	for ; count > 0 && r.Err() == nil; count-- {
		r.String() // the header
		for len(r.String()) > 0 {
		}
	}
}

// ReadUpdate reads the first two arguments of FT.INTERNAL_UPDATE, by which a primary in a cluster replicates FT.CREATE
// and FT.DROPINDEX.
func ReadUpdate(id, entry []byte) Index {
	m := newMessage(entry)
	if m.has(entryContent) {
		return readIndex(m.message(entryContent).message(anyValue))
	}
	ix := parseID(string(id))
	ix.Err = *m.err
	return ix
}

// parseID reads the name of an index. Outside of database 0, the number of the database precedes it in braces.
func parseID(id string) Index {
	rest, hasBrace := strings.CutPrefix(id, "{")
	digits, name, hasEnd := strings.Cut(rest, "}")
	if db, err := strconv.ParseUint(digits, 10, 31); hasBrace && hasEnd && err == nil {
		return Index{Name: name, DB: int(db)}
	}
	return Index{Name: id}
}
