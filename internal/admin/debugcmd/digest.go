package debugcmd

import (
	"crypto/sha1"
	"encoding/binary"
	"encoding/hex"

	"sigrun/internal/command"
	"sigrun/internal/storage/keyspace"
	"sigrun/internal/storage/value"
)

// digest is the checksum that DEBUG DIGEST returns. It equals Valkey's for the same data. Use add for parts whose order
// does not matter, and mix for ordered parts.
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

// mixInt mixes in n as four big-endian bytes.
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

// typeNumbers maps the names that TYPE returns to Valkey's type numbers. The number for "array" comes from Redis.
var typeNumbers = map[string]uint32{
	"string": 0, "list": 1, "set": 2, "zset": 3, "hash": 4, "module": 5, "stream": 6, "array": 7, "pathhash": 7,
}

// expiryMark is added to the digest of a key that has a TTL. The expiry time itself is not.
var expiryMark = []byte("!!expire!!")

// mixObject mixes in the value of a key.
func (d *digest) mixObject(o value.Object) {
	d.mixInt(typeNumbers[o.CoreTypeName()])
	o.Digest(d)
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

// digestValue returns the digest of a key's value, without the key's name. It is all zeros if the key does not exist.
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
