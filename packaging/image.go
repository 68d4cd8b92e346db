package main

import (
	"bytes"
	"cmp"
	"compress/gzip"
	"encoding/json"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"time"

	v1 "github.com/google/go-containerregistry/pkg/v1"
	"github.com/google/go-containerregistry/pkg/v1/empty"
	"github.com/google/go-containerregistry/pkg/v1/layout"
	"github.com/google/go-containerregistry/pkg/v1/mutate"
	"github.com/google/go-containerregistry/pkg/v1/tarball"
	"github.com/google/go-containerregistry/pkg/v1/types"
)

// imageUser is that of the official images, so that their volumes stay readable.
const imageUser = 999

const licensesLabel = "org.opencontainers.image.licenses"

// imageSpec is what the images differ in.
type imageSpec struct {
	tag    string
	config *v1.ConfigFile
	base   [][]byte // the layers below Sigrun's, as tar files
}

func (b *build) imageConfig() *v1.ConfigFile {
	return &v1.ConfigFile{
		OS: b.os, Architecture: b.arch, Created: v1.Time{Time: b.date}, RootFS: v1.RootFS{Type: "layers"},
		Config: v1.Config{
			Entrypoint:   []string{"sigrun", "entrypoint"},
			Env:          []string{"PATH=/usr/local/bin"},
			User:         fmt.Sprintf("%d:%[1]d", imageUser),
			WorkingDir:   "/data",
			Volumes:      map[string]struct{}{"/data": {}},
			ExposedPorts: map[string]struct{}{"6379/tcp": {}},
			Healthcheck: &v1.HealthConfig{
				Test:     []string{"CMD", "sigrun", "cli", "ping"},
				Interval: 10 * time.Second,
				Timeout:  5 * time.Second,
				Retries:  3,
			},
			Labels: map[string]string{
				"org.opencontainers.image.title":       "Sigrun",
				"org.opencontainers.image.description": summary,
				"org.opencontainers.image.version":     b.version,
				licensesLabel:                          "BSD-3-Clause",
			},
		},
	}
}

func (b *build) imageFiles() []entry {
	return append([]entry{
		{name: "LICENSES", mode: 0o644, content: b.licenses},
		{name: "data/", mode: 0o1777, owner: imageUser}, // writable under any --user
		{name: "etc/", mode: 0o755},
		{name: "etc/group", mode: 0o644, content: fmt.Appendf(nil, "root:x:0:\nsigrun:x:%d:\n", imageUser)},
		{
			name: "etc/passwd", mode: 0o644,
			content: fmt.Appendf(nil, "root:x:0:0::/:\nsigrun:x:%d:%[1]d::/tmp:\n", imageUser),
		},
		{name: "tmp/", mode: 0o1777},
		{name: "usr/", mode: 0o755},
		{name: "usr/local/", mode: 0o755},
	}, b.programIn("usr/local/bin/")...)
}

func (b *build) image(spec imageSpec) (v1.Image, error) {
	var own bytes.Buffer
	if err := b.writeTar(&own, b.imageFiles()); err != nil {
		return nil, err
	}
	var layers []mutate.Addendum
	for _, files := range append(spec.base, own.Bytes()) {
		layer, err := layerOf(files)
		if err != nil {
			return nil, err
		}
		layers = append(layers, mutate.Addendum{Layer: layer, History: v1.History{Created: v1.Time{Time: b.date}}})
	}
	image := mutate.ConfigMediaType(mutate.MediaType(empty.Image, types.OCIManifestSchema1), types.OCIConfigJSON)
	image, err := mutate.ConfigFile(image, spec.config)
	if err != nil {
		return nil, err
	}
	return mutate.Append(image, layers...)
}

func layerOf(tarFile []byte) (v1.Layer, error) {
	var blob bytes.Buffer
	zipped := gzip.NewWriter(&blob)
	_, err := zipped.Write(tarFile)
	if err := cmp.Or(err, zipped.Close()); err != nil {
		return nil, err
	}
	open := func() (io.ReadCloser, error) { return io.NopCloser(bytes.NewReader(blob.Bytes())), nil }
	return tarball.LayerFromOpener(open, tarball.WithMediaType(types.OCILayer))
}

func (b *build) writeImage(w io.Writer) error {
	return b.writeImageOf(w, imageSpec{tag: b.version, config: b.imageConfig()})
}

// writeImageOf writes an OCI image layout as a tar file. It adds the manifest.json that Docker's
// classic image store looks for.
func (b *build) writeImageOf(w io.Writer, spec imageSpec) error {
	image, err := b.image(spec)
	if err != nil {
		return err
	}
	tag, dir := "sigrun:"+spec.tag, filepath.Join(b.dir, "image-"+spec.tag)
	index := mutate.AppendManifests(empty.Index, mutate.IndexAddendum{Add: image, Descriptor: v1.Descriptor{
		Platform: &v1.Platform{OS: b.os, Architecture: b.arch},
		Annotations: map[string]string{
			"org.opencontainers.image.ref.name": spec.tag,
			"io.containerd.image.name":          "docker.io/library/" + tag,
		},
	}})
	if _, err := layout.Write(dir, index); err != nil {
		return err
	}
	entries, err := entriesOf(os.DirFS(dir))
	if err != nil {
		return err
	}
	forDocker, err := dockerManifest(image, tag)
	if err != nil {
		return err
	}
	return b.writeTar(w, append(entries, entry{name: "manifest.json", mode: 0o644, content: forDocker}))
}

func dockerManifest(image v1.Image, tag string) ([]byte, error) {
	const blobs = "blobs/sha256/"
	m, err := image.Manifest()
	if err != nil {
		return nil, err
	}
	var layers []string
	for _, layer := range m.Layers {
		layers = append(layers, blobs+layer.Digest.Hex)
	}
	return json.Marshal(tarball.Manifest{{
		Config:   blobs + m.Config.Digest.Hex,
		Layers:   layers,
		RepoTags: []string{tag},
	}})
}

func entriesOf(tree fs.FS) (entries []entry, err error) {
	err = fs.WalkDir(tree, ".", func(name string, d fs.DirEntry, err error) error {
		if err != nil || name == "." {
			return err
		}
		e := entry{name: name + "/", mode: 0o755}
		if !d.IsDir() {
			e = entry{name: name, mode: 0o644}
			e.content, err = fs.ReadFile(tree, name)
		}
		entries = append(entries, e)
		return err
	})
	return entries, err
}
