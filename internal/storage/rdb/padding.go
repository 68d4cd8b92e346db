package rdb

import "sigrun/internal/ds/listpack"

// A listpack with an element of certain sizes has two forms, and each server reads only its own. Many load the other
// form without an error and fail later. The data types hold and save the form without padding.

// needsPadding reports whether the servers that write a version read only padded listpacks.
func needsPadding(version int) bool { return version < VersionRedis88 || version == VersionValkey90 }

// Listpack reads a string that should be a listpack, and removes its padding. The caller checks that it is valid. The
// slice is valid until the next call.
func (r *Reader) Listpack() ([]byte, error) {
	lp, err := r.String()
	lp, _ = listpack.Unpad(lp)
	return lp, err
}

// NeedsKnownReader reports whether a payload that Sigrun has made has a listpack that Valkey 9.0 reads only padded.
func NeedsKnownReader(payload []byte) bool {
	c := copier{r: NewBytesReader(payload[1:])}
	typ, listpacks := payload[0], uint64(0)
	switch typ {
	case TypeHashListpack, TypeZsetListpack, TypeSetListpack:
		listpacks = 1
	case TypeListQuicklist2, TypeStream3:
		listpacks = c.readLen()
	}
	for ; listpacks > 0 && c.err == nil; listpacks-- {
		switch typ {
		case TypeListQuicklist2:
			c.readLen()
		case TypeStream3:
			c.readString()
		}
		if _, differs := listpack.Pad(c.readString()); differs {
			return true
		}
	}
	return false
}

// listpack copies a listpack in the form that the version's servers read. Unless that differs, it keeps its encoding.
func (d *downgrader) listpack() {
	held, start := copier{r: d.r, buf: d.buf, err: d.err}, len(d.buf) // does not spill
	size := held.string()
	d.buf, d.err = held.buf, held.err
	if d.err != nil || size < listpack.MinPaddable {
		return
	}
	var lp []byte
	lp, d.err = NewBytesReader(d.buf[start:]).String()
	if lp, changed := d.inReadersForm(lp); changed {
		d.buf = AppendString(d.buf[:start], lp, d.pack)
	}
}

// inReadersForm returns lp as the version's servers read it, and whether that differs from lp.
func (d *downgrader) inReadersForm(lp []byte) (_ []byte, changed bool) {
	if !d.pads {
		return listpack.Unpad(lp)
	}
	lp, changed = listpack.Pad(lp)
	if changed && d.exact {
		d.err = &UnsupportedError{Version: d.version, What: "an element that old and new servers encode differently"}
	}
	return lp, changed
}
