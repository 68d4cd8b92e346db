package command

import "sigrun/internal/storage/rdb"

// DumpRules are the settings about DUMP payloads.
type DumpRules struct {
	rdb.DumpOptions
	Plain   bool // do not compress strings (rdbcompression no)
	Version int  // RDB format to write (rdb-version); 0 means rdb.Version
	// Damaged, unless nil, is called with the reason when a payload cannot be decoded.
	Damaged func(reason *rdb.Error)
}

// ReplyDump replies with a payload in the format of DUMP. appendBody appends everything that precedes the footer.
//
// The payload is encoded straight into the output. A loop's output grows in place, so the payload is in memory only
// once, or twice while it is converted to another rdb-version.
func (c *Ctx) ReplyDump(appendBody func(dst []byte, p *rdb.Compressor) []byte) error {
	rules, start := &c.Settings.Dump, c.W.Mark()
	compressor := rdb.TakeCompressor(!rules.Plain)
	defer compressor.Release()

	out := rdb.AppendDumpFooter(appendBody(c.W.Buf, compressor), start)
	if rules.Version != 0 && rules.Version != rdb.Version {
		both, err := rdb.AppendDowngraded(out, out[start:], rules.Version, compressor)
		if err != nil {
			return ReplyError("ERR " + err.Error())
		}
		out = append(both[:start], both[len(out):]...)
	}
	c.W.Buf = out
	c.W.PatchBulk(start)
	return nil
}
