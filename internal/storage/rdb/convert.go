package rdb

import (
	"errors"
	"io"
)

// ErrOtherVersion says that a file to be converted does not begin as one of Version.
var ErrOtherVersion = errors.New("the file is not of the version that Sigrun writes")

// Writable reports whether this package can write files of that version.
func Writable(version int) bool {
	return version >= VersionRedis5 && version <= VersionRedis88 || version == Version || version == VersionValkey92
}

// Convert is Downgrade for a whole file of Version, whose AUX records it keeps. version may be Version too. It does not
// check the checksum of src. The error may also be ErrOtherVersion.
func Convert(dst io.Writer, src io.Reader, version int) error {
	return convert(dst, src, downgrader{version: version})
}

// ConvertExactly is Convert, but returns an *UnfitError instead of dropping the producers of a stream. VersionRedis72
// then loses nothing.
func ConvertExactly(dst io.Writer, src io.Reader, version int) error {
	return convert(dst, src, downgrader{version: version, exact: true})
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
