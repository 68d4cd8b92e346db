package rdb

import (
	"errors"
	"fmt"
	"io"
	"iter"
	"slices"

	"sigrun/internal/ds/listpack"
	"sigrun/internal/ds/ziplist"
)

// The data types write one format, that of Version. The others are made by converting
// those bytes, so neither the types nor the usual save know about them. That includes
// VersionValkey90 and VersionValkey92, which differ only in listpacks and in path hashes.

// UnsupportedError says that the data has something which the wanted version can't hold.
type UnsupportedError struct {
	Version int
	What    string // the unsupported feature; contains no user data
	Key     []byte // nil for a function library or a DUMP payload
}

// Error implements error. It does not name the key.
func (e *UnsupportedError) Error() string {
	return fmt.Sprintf("rdb-version %d can't hold %s", e.Version, e.What)
}

// Downgrade reads an RDB file in Sigrun's format from src, writes it to out in another version, and finishes out. out
// must already have its header, of a Writable version other than Version. p, unless
// nil, compresses the strings that change. At most one listpack, one field of a hash, or the IDs of one
// consumer group's released entries are held in memory. The error is an *UnsupportedError, or comes from src or out.
func Downgrade(out *Writer, src io.Reader, version int, p *Compressor) error {
	d := downgrader{copier: copier{r: NewReader(src), out: out}, target: targetOf(version), pack: p}
	if _, err := d.r.ReadVersion(); err != nil {
		return err
	}
	return d.file()
}

// ErrOtherVersion says that the header of a file to be converted does not name Version.
var ErrOtherVersion = errors.New("the file is not of the version that Sigrun writes")

// Writable reports whether this package can write files of that version.
func Writable(version int) bool {
	return version >= VersionRedis5 && version <= VersionRedis88 || version >= VersionValkey90 && version <= newest
}

// newestWritable returns the newest Writable version that a server reads which writes version, or 0 if there is none.
func newestWritable(version int) int {
	switch {
	case version < VersionRedis5:
		return 0
	case version < Version:
		return min(version, VersionRedis88)
	}
	return min(version, VersionValkey92)
}

// Convert rewrites a whole RDB file from Version to the given version, which may be the same, and keeps its AUX
// records. It does not verify the checksum of src. It returns the errors of Downgrade, or ErrOtherVersion.
func Convert(dst io.Writer, src io.Reader, version int) error {
	return convert(dst, src, downgrader{target: targetOf(version)})
}

// ConvertExactly is like Convert, but returns an *UnsupportedError for a stream's idempotent producers, which the
// servers of that version would drop, and for a listpack that needs padding. VersionRedis72 then loses nothing, and
// all later servers read it.
func ConvertExactly(dst io.Writer, src io.Reader, version int) error {
	return convert(dst, src, downgrader{target: targetOf(version), exact: true})
}

func convert(dst io.Writer, src io.Reader, d downgrader) error {
	d.copier = copier{r: NewReader(src), out: &Writer{w: dst, summing: true}}
	d.keepsAux = true
	if found, err := d.r.ReadVersion(); err != nil || found != (FileVersion{Version, true}) {
		return errors.Join(ErrOtherVersion, err)
	}
	d.buf = appendVersion(nil, d.version)
	return d.file()
}

// file converts all records, and finishes the output.
func (d *downgrader) file() error {
	for d.record() {
		d.spill()
	}
	if d.err != nil {
		return d.err
	}
	if err := d.out.WriteChunk(d.buf); err != nil {
		return err
	}
	return d.out.Finish()
}

// DowngradeDump converts a payload that Sigrun has made for DUMP or FUNCTION DUMP to another RDB version. For Version,
// or 0, it returns payload itself.
func DowngradeDump(payload []byte, version int, p *Compressor) ([]byte, error) {
	if version == 0 || version == Version {
		return payload, nil
	}
	return AppendDowngraded(nil, payload, version, p)
}

// AppendDowngraded appends the converted payload to dst, which may contain payload.
func AppendDowngraded(dst, payload []byte, version int, p *Compressor) ([]byte, error) {
	body := payload[:len(payload)-dumpFooterLen]
	d := downgrader{copier: copier{r: NewBytesReader(body), buf: dst}, target: targetOf(version), pack: p}
	for d.err == nil && d.r.Offset() < int64(len(body)) {
		d.record()
	}
	if d.err != nil {
		return nil, d.err
	}
	return AppendDumpFooterFor(d.buf, len(dst), d.version), nil
}

// target is what a conversion writes.
type target struct {
	version int  // as files carry it
	pads    bool // listpacks are padded
}

func targetOf(version int) target { return target{Number(version), needsPadding(version)} }

// downgrader is the state of one conversion.
type downgrader struct {
	copier
	target
	keepsAux bool // copy AUX records, because the output has no header of its own
	exact    bool // dropping the producers of a stream, or padding, is an error
	pack     *Compressor
	key      []byte // the current record's key; a DUMP payload has none
	text     []byte // scratch: one element
	node     []byte // scratch: one ziplist
}

// valueForms holds the converter for each type byte that Sigrun writes.
var valueForms = [256]func(d *downgrader, typ byte){
	TypeString:          (*downgrader).blob,
	TypeSetIntset:       (*downgrader).blob,
	TypeSet:             copyTable(1, 0),
	TypeHash:            copyTable(2, 0),
	TypeZset2:           copyTable(1, 8),
	TypeSetListpack:     (*downgrader).smallSet,
	TypeHashListpack:    convertPairs(TypeHashZiplist),
	TypeZsetListpack:    convertPairs(TypeZsetZiplist),
	TypeListQuicklist2:  (*downgrader).list,
	TypeStream3:         (*downgrader).stream,
	TypeHashFieldExpiry: (*downgrader).timedHash,
	TypeModule2:         (*downgrader).moduleValue,
}

// opcodeForms holds, for each opcode that needs no conversion, the function that copies its operands.
var opcodeForms = [256]func(d *downgrader){
	OpSelectDB:  func(d *downgrader) { d.len() },
	OpIdle:      func(d *downgrader) { d.len() },
	OpResizeDB:  func(d *downgrader) { d.lens(2, true) },
	OpExpireMs:  func(d *downgrader) { d.bytes(8) },
	OpFreq:      func(d *downgrader) { d.bytes(1) },
	OpFunction:  (*downgrader).function,
	OpModuleAux: (*downgrader).module,
}

// record converts one record and reports whether more may follow.
func (d *downgrader) record() bool {
	var code byte
	if d.err == nil {
		code, d.err = d.r.Byte()
	}
	switch {
	case d.err != nil:
	case code == OpEOF:
		d.err = d.r.discard(checksumLen)
		return false
	case code == OpAux && d.keepsAux:
		d.buf = append(d.buf, code)
		d.string()
		d.string()
	case code == OpAux: // the output's header already has the AUX records
		d.err = d.r.times(2, skipString)
	case opcodeForms[code] != nil:
		d.buf = append(d.buf, code)
		opcodeForms[code](d)
	case valueForms[code] != nil:
		if d.out != nil {
			d.key = append(d.key[:0], d.readString()...)
		}
		valueForms[code](d, code)
	default:
		d.err = &UnsupportedError{Version: d.version, What: fmt.Sprintf("records of type %d", code)}
	}
	return d.err == nil
}

// begin writes what precedes a value of type typ.
func (d *downgrader) begin(typ byte) {
	d.buf = append(d.buf, typ)
	if d.out != nil {
		d.buf = AppendString(d.buf, d.key, d.pack)
	}
}

func (d *downgrader) function() {
	if d.version < VersionRedis70 {
		d.err = &UnsupportedError{Version: d.version, What: "function libraries"}
	}
	d.string()
}

// blob copies a value that is one string.
func (d *downgrader) blob(typ byte) {
	d.begin(typ)
	d.string()
}

// copyTable returns a converter that copies a collection unchanged. Each element consists of the given number of
// strings, then the given number of raw bytes.
func copyTable(strings int, bytes uint64) func(*downgrader, byte) {
	return func(d *downgrader, typ byte) {
		d.begin(typ)
		d.each(func() {
			for range strings {
				d.string()
			}
			d.bytes(bytes)
		})
	}
}

// valid reports whether a whole listpack has been read. A cancelled save can end anywhere.
func (d *downgrader) valid(lp []byte) bool {
	if d.err == nil && !listpack.Valid(lp, true) {
		d.err = d.r.Corruptf("Listpack integrity check failed.")
	}
	return d.err == nil
}

// texts iterates over the entries of a valid listpack as text. It reuses the given buffer for each entry.
func texts(lp []byte, room *[]byte) iter.Seq[[]byte] {
	return func(yield func([]byte) bool) {
		for p := listpack.First(lp); p != listpack.End; {
			var e listpack.Entry
			e, p = listpack.GetNext(lp, p)
			*room = listpack.AppendText((*room)[:0], e)
			if !yield(*room) {
				return
			}
		}
	}
}

// ziplistOf converts the listpack that has just been read.
func (d *downgrader) ziplistOf(lp []byte) {
	if d.valid(lp) {
		d.ziplist(texts(lp, &d.text))
	}
}

func (d *downgrader) ziplist(entries iter.Seq[[]byte]) {
	d.node = ziplist.Append(scratch(d.node), entries)
	d.buf = AppendString(d.buf, d.node, d.pack)
}

func (d *downgrader) smallSet(typ byte) {
	if d.version >= VersionRedis72 {
		d.begin(typ)
		d.listpack()
		return
	}
	d.begin(TypeSet)
	if lp := d.readString(); d.valid(lp) {
		d.buf = AppendLen(d.buf, uint64(listpack.Len(lp)))
		for member := range texts(lp, &d.text) {
			d.buf = AppendString(d.buf, member, d.pack)
		}
	}
}

// convertPairs returns the converter for a small hash or sorted set. old is its ziplist type byte, for versions without
// listpacks.
func convertPairs(old byte) func(*downgrader, byte) {
	return func(d *downgrader, typ byte) {
		if d.version >= VersionRedis70 {
			d.begin(typ)
			d.listpack()
			return
		}
		d.begin(old)
		d.ziplistOf(d.readString())
	}
}

func (d *downgrader) list(typ byte) {
	const plainNode = 1 // the node is a single element, not a listpack
	if d.version >= VersionRedis70 {
		d.begin(typ)
		d.each(func() {
			if d.len() == plainNode {
				d.string()
			} else {
				d.listpack()
			}
		})
		return
	}
	d.begin(TypeListQuicklist)
	d.each(func() {
		if form, node := d.readLen(), d.readString(); form == plainNode {
			d.ziplist(slices.Values([][]byte{node}))
		} else {
			d.ziplistOf(node)
		}
	})
}

// lastRedisExpiry is the latest time at which Redis lets a field expire, in Unix
// milliseconds: in the year 4199.
const lastRedisExpiry = 1<<46 - 1

// timedHash converts a hash whose fields may expire, one field at a time. Redis counts the times from a base that must
// not be later than any of them. Redis itself uses the earliest, but finding that would take a copy of the whole hash.
func (d *downgrader) timedHash(typ byte) {
	const base = 1 // Unix milliseconds
	switch {
	case d.version >= Version:
		copyTable(2, 8)(d, typ)
	case d.version >= VersionRedis74:
		d.begin(TypeRedisHash - firstRedisType + FirstOwnType)
		d.buf = AppendMillis(d.buf, base)
		d.each(func() { d.timedField(base) })
	default:
		d.begin(TypeHash)
		d.each(d.lastingField)
	}
}

// timedField moves a field's expiry in front of its name and value, as 0 for none, or else counted from 1 at base.
func (d *downgrader) timedField(base int64) {
	field := copier{r: d.r, buf: scratch(d.text)}
	field.string()
	field.string()
	after := uint64(0)
	if expiry := field.readMillis(); expiry != None {
		after = uint64(min(max(expiry, base), lastRedisExpiry)-base) + 1
	}
	d.buf = append(AppendLen(d.buf, after), field.buf...)
	d.text, d.err = field.buf, field.err
}

// lastingField copies a field for a version in which fields cannot expire.
func (d *downgrader) lastingField() {
	d.string()
	d.string()
	if expiry := d.readMillis(); d.err == nil && expiry != None {
		d.err = &UnsupportedError{Version: d.version, What: "hash fields that expire", Key: d.key}
	}
}
