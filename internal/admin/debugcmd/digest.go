package debugcmd

import (
	"crypto/sha1"
	"encoding/binary"
	"encoding/hex"

	"sigrun/internal/command"
	"sigrun/internal/storage/keyspace"
	"sigrun/internal/storage/value"
)

// digest is the signature of data that DEBUG DIGEST answers, the same bytes as
// Valkey's for the same data. It is put together in two ways: add is
// commutative, for parts in any order, mix is not.
type digest [sha1.Size]byte

// add mixes in b so that the order of calls doesn't matter.
func (d *digest) add(b []byte) {
	sum := sha1.Sum(b)
	for i := range d {
		d[i] ^= sum[i]
	}
}

// mix mixes in b so that the order of calls matters.
func (d *digest) mix(b []byte) {
	d.add(b)
	*d = sha1.Sum(d[:])
}

// mixInt mixes in n as four bytes, the highest first.
func (d *digest) mixInt(n uint32) { d.mix(binary.BigEndian.AppendUint32(nil, n)) }

func (d *digest) String() string { return hex.EncodeToString(d[:]) }

// Part implements value.Digester.
func (d *digest) Part(b []byte) { d.mix(b) }

// Unordered implements value.Digester.
func (d *digest) Unordered(parts ...[]byte) {
	if len(parts) == 1 {
		d.add(parts[0])
		return
	}
	var element digest
	for _, p := range parts {
		element.mix(p)
	}
	d.add(element[:])
}

// typeNumbers are Valkey's numbers of the types, by the names that TYPE answers. That of an array is Redis's.
var typeNumbers = map[string]uint32{
	"string": 0, "list": 1, "set": 2, "zset": 3, "hash": 4, "module": 5, "stream": 6, "array": 7, "pathhash": 7,
}

// expiryMark is mixed into the digest of a key that has an expiry, whichever.
var expiryMark = []byte("!!expire!!")

// mixObject mixes in the value of a key.
func (d *digest) mixObject(o value.Object) {
	class := o.Class()
	d.mixInt(typeNumbers[o.CoreTypeName()])
	class.Digest(d, o)
	if o.Rec.HasExpiry() {
		d.add(expiryMark)
	}
}

// digestAll is the digest of all databases. t has locked all partitions.
func digestAll(t *keyspace.Txn) (*digest, error) {
	var all digest
	defer t.Select(t.DB())
	for _, db := range t.Keyspace().InUse() {
		t.Select(db)
		if t.Database().Len() == 0 {
			continue
		}
		all.mixInt(uint32(db))
		err := t.Database().EachValue(func(o value.Object) {
			var key digest
			key.mix(o.Rec.Key())
			key.mixObject(o)
			all.add(key[:])
		})
		if err != nil {
			return nil, err
		}
	}
	return &all, nil
}

// digestValue is the digest of the value of a key alone; zeros if there is none.
func digestValue(c *command.Ctx, key []byte) (*digest, error) {
	var d digest
	switch o, err := lookupValue(c, key); err {
	case nil:
		d.mixObject(o)
	case command.ErrNoKey:
	default:
		return nil, err
	}
	return &d, nil
}
