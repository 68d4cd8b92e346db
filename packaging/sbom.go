package main

import (
	"crypto/sha256"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"time"

	cdx "github.com/CycloneDX/cyclonedx-go"
)

// writeSBOM writes a CycloneDX bill of materials. It lists what the linker put into the program.
func (b *build) writeSBOM(w io.Writer) error { return b.writeSBOMWith(w, nil) }

// writeSBOMWith also lists components that come with the program.
func (b *build) writeSBOMWith(w io.Writer, components []cdx.Component) error {
	var refs []string
	add := func(path, version string) {
		url := "pkg:golang/" + path + "@" + version
		refs = append(refs, url)
		components = append(components, cdx.Component{
			Type: cdx.ComponentTypeLibrary, Name: path, Version: version, BOMRef: url, PackageURL: url,
		})
	}
	add("stdlib", strings.TrimPrefix(b.info.GoVersion, "go"))
	for _, module := range b.info.Deps {
		add(module.Path, module.Version)
	}
	bom := cdx.NewBOM()
	bom.Components, bom.Dependencies = &components, &[]cdx.Dependency{{Ref: b.name(), Dependencies: &refs}}
	bom.Metadata = &cdx.Metadata{Timestamp: b.date.Format(time.RFC3339), Component: &cdx.Component{
		Type: cdx.ComponentTypeApplication, Name: "sigrun", Version: b.version, BOMRef: b.name(), Description: summary,
		Licenses: &cdx.Licenses{{License: &cdx.License{ID: "BSD-3-Clause"}}},
		Hashes:   &[]cdx.Hash{{Algorithm: cdx.HashAlgoSHA256, Value: fmt.Sprintf("%x", sha256.Sum256(b.program))}},
	}}
	return cdx.NewBOMEncoder(w, cdx.BOMFileFormatJSON).SetPretty(true).EncodeVersion(bom, cdx.SpecVersion1_5)
}

var licenseName = regexp.MustCompile(`(?i)^((un)?licen[cs]e|copying|notice)`)

// gatherLicenses returns the license texts of Sigrun and of all modules in the program, which ask
// to be shipped with it. That of golang.org/x/sys is also the standard library's.
func (b *build) gatherLicenses() (texts []byte, err error) {
	args := []string{"list", "-m", "-f", "{{.Path}} {{.Dir}}", b.info.Main.Path}
	for _, module := range b.info.Deps {
		args = append(args, module.Path)
	}
	modules, err := b.goTool(args...)
	if err != nil {
		return nil, err
	}
	for line := range strings.SplitSeq(modules, "\n") {
		module, dir, _ := strings.Cut(line, " ")
		files, err := os.ReadDir(dir)
		if err != nil {
			return nil, err
		}
		before := len(texts)
		for _, file := range files {
			if file.IsDir() || !licenseName.MatchString(file.Name()) {
				continue
			}
			text, err := os.ReadFile(filepath.Join(dir, file.Name()))
			if err != nil {
				return nil, err
			}
			texts = fmt.Appendf(texts, "==== %s: %s ====\n\n%s\n", module, file.Name(), text)
		}
		if len(texts) == before {
			return nil, fmt.Errorf("%s has no license file", module)
		}
	}
	return texts, nil
}
