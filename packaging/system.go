package main

import (
	"bytes"
	"cmp"
	"compress/gzip"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"time"

	"github.com/goreleaser/nfpm/v2"
	"github.com/goreleaser/nfpm/v2/deb"
	"github.com/goreleaser/nfpm/v2/rpm"
)

// systemPackages returns the Debian and the RPM package that linux/nfpm.yaml describes.
func (b *build) systemPackages() (list []artifact, err error) {
	if err := b.writeDocuments(); err != nil {
		return nil, err
	}
	variables := map[string]string{
		"VERSION": b.version, "ARCH": b.arch, "BUILD": b.dir, "SUMMARY": summary, "MAINTAINER": maintainer(),
	}
	lookUp := func(name string) string { return variables[name] }
	for _, format := range []struct {
		name string
		nfpm.Packager
	}{{"deb", deb.Default}, {"rpm", rpm.DefaultRPM}} {
		config, err := nfpm.ParseFileWithEnvMapping("linux/nfpm.yaml", lookUp)
		if err != nil {
			return nil, err
		}
		info, err := config.Get(format.name)
		if err != nil {
			return nil, err
		}
		info.MTime = b.date
		write := func(w io.Writer) error { return format.Package(info, w) }
		list = append(list, artifact{format.ConventionalFileName(info), write})
	}
	return list, nil
}

// maintainer returns the contact of the packages. The project has no public address yet, so the default is a
// placeholder.
func maintainer() string {
	return cmp.Or(os.Getenv("MAINTAINER"), "The Sigrun authors <sigrun@localhost>")
}

// writeDocuments puts the manual, the change logs and Debian's copyright file into b.dir.
func (b *build) writeDocuments() error {
	news, err := os.ReadFile("../CHANGELOG.md")
	if err != nil {
		return err
	}
	files := map[string][]byte{
		"NEWS.gz":      gzipped(news),
		"changelog.gz": gzipped(b.debianChangelog()),
		"copyright":    apacheLicense.ReplaceAll(b.licenses, []byte(apacheReference)),
	}
	for _, page := range b.manual {
		if name := filepath.Base(page.name); strings.HasPrefix(page.name, "man/") {
			files[name+".gz"] = gzipped(page.content)
		} else {
			files[name] = page.content
		}
	}
	for name, content := range files {
		if err := os.WriteFile(filepath.Join(b.dir, name), content, 0o644); err != nil {
			return err
		}
	}
	return nil
}

// Debian Policy 12.5 requires a reference to the system's copy of the Apache License in place of its text.
var apacheLicense = regexp.MustCompile(`(?s) *Apache License\s+Version 2\.0, January 2004.*?` +
	`any such warranty or additional liability\.` + // cobra's copy ends here
	`(\s+END OF TERMS AND CONDITIONS)?(\s+APPENDIX: .*?third-party archives\.)?`)

const apacheReference = "Apache License, Version 2.0: see /usr/share/common-licenses/Apache-2.0."

// debianChangelog returns a single entry in the format of deb-changelog(5).
func (b *build) debianChangelog() []byte {
	const format = "sigrun (%s) unstable; urgency=medium\n\n  * See NEWS.gz for the changes.\n\n -- %s  %s\n"
	return fmt.Appendf(nil, format, b.version, maintainer(), b.date.Format(time.RFC1123Z))
}

// gzipped compresses like gzip -9n, as Debian requires for documents.
func gzipped(content []byte) []byte {
	var out bytes.Buffer
	w, _ := gzip.NewWriterLevel(&out, gzip.BestCompression) // the level is valid, and writing to memory cannot fail
	_, _ = w.Write(content)
	_ = w.Close()
	return out.Bytes()
}
