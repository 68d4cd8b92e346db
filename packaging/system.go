package main

import (
	"io"

	"github.com/goreleaser/nfpm/v2"
	"github.com/goreleaser/nfpm/v2/deb"
	"github.com/goreleaser/nfpm/v2/rpm"
)

// systemPackages returns the Debian and the RPM package that linux/nfpm.yaml describes.
func (b *build) systemPackages() (list []artifact, err error) {
	variables := map[string]string{"VERSION": b.version, "ARCH": b.arch, "BUILD": b.dir, "SUMMARY": summary}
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
