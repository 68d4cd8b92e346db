package main

import (
	"fmt"
	"io"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"strings"

	cdx "github.com/CycloneDX/cyclonedx-go"
)

// shellArtifacts returns the image with a shell and its bill of materials. The image is the plain one on top of
// the Debian packages that shell/base unpacks.
func (b *build) shellArtifacts() ([]artifact, error) {
	unpack := exec.Command("shell/base", b.arch, b.dir)
	unpack.Env = append(unpack.Environ(), fmt.Sprint("SOURCE_DATE_EPOCH=", b.date.Unix()))
	if out, err := unpack.CombinedOutput(); err != nil {
		return nil, fmt.Errorf("shell/base: %w\n%s", err, out)
	}
	base, err := os.ReadFile(filepath.Join(b.dir, "base.tar"))
	if err != nil {
		return nil, err
	}
	packages, err := b.debianPackages()
	if err != nil {
		return nil, err
	}

	config := b.imageConfig()
	config.Config.Env = []string{"PATH=/usr/local/bin:/usr/bin:/bin"}
	delete(config.Config.Labels, licensesLabel) // each package has its own, in /usr/share/doc
	image := imageSpec{tag: b.version + "-shell", config: config, base: [][]byte{base}}
	name := b.name() + "-shell"
	return []artifact{
		{name + ".oci.tar", func(w io.Writer) error { return b.writeImageOf(w, image) }},
		{name + ".cdx.json", func(w io.Writer) error { return b.writeSBOMWith(w, packages) }},
	}, nil
}

// debianPackages reads the list that shell/base has written.
func (b *build) debianPackages() (packages []cdx.Component, err error) {
	list, err := os.ReadFile(filepath.Join(b.dir, "packages"))
	if err != nil {
		return nil, err
	}
	for line := range strings.Lines(string(list)) {
		var name, version, source, sourceVersion string
		if _, err := fmt.Sscan(line, &name, &version, &source, &sourceVersion); err != nil {
			return nil, fmt.Errorf("shell/base has listed %q: %w", line, err)
		}
		qualifiers := url.Values{"distro": {"debian-12"}, "upstream": {source + "@" + sourceVersion}}
		ref := fmt.Sprintf("pkg:deb/debian/%s@%s?%s", name, url.QueryEscape(version), qualifiers.Encode())
		packages = append(packages, cdx.Component{
			Type: cdx.ComponentTypeLibrary, Name: name, Version: version, BOMRef: ref, PackageURL: ref,
		})
	}
	return packages, nil
}
