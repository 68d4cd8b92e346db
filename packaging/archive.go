package main

import (
	"archive/tar"
	"archive/zip"
	"cmp"
	"compress/gzip"
	"io"
	"os"
	"strings"
)

// entry is a member of an archive. A folder's name ends in a slash.
type entry struct {
	name    string
	mode    int64
	content []byte
	link    string // the target of a symbolic link
	owner   int
}

// programIn returns the folder dir with the program, under its own name and those of Valkey's and
// Redis's programs.
func (b *build) programIn(dir string) []entry {
	entries := []entry{{name: dir, mode: 0o755}, {name: dir + "sigrun", mode: 0o755, content: b.program}}
	for _, family := range []string{"valkey-", "redis-"} {
		for _, tool := range []string{"server", "sentinel", "cli", "benchmark", "check-rdb", "check-aof"} {
			entries = append(entries, entry{name: dir + family + tool, mode: 0o777, link: "sigrun"})
		}
	}
	return entries
}

func (b *build) writeTarball(w io.Writer) error {
	top, zipped := b.name()+"/", gzip.NewWriter(w)
	entries := []entry{{name: top, mode: 0o755}, {name: top + "LICENSES", mode: 0o644, content: b.licenses}}
	for _, name := range []string{"alerts.yaml", "dashboard.json"} {
		content, err := os.ReadFile("helm/sigrun/monitoring/" + name)
		if err != nil {
			return err
		}
		entries = append(entries, entry{name: top + name, mode: 0o644, content: content})
	}
	for _, page := range b.manual {
		page.name = top + page.name
		entries = append(entries, page)
	}
	return cmp.Or(b.writeTar(zipped, append(entries, b.programIn(top+"bin/")...)), zipped.Close())
}

func (b *build) writeTar(w io.Writer, entries []entry) error {
	archive := tar.NewWriter(w)
	for _, e := range entries {
		header := &tar.Header{Typeflag: tar.TypeReg, Name: e.name, Linkname: e.link, Size: int64(len(e.content)),
			Mode: e.mode, Uid: e.owner, Gid: e.owner, ModTime: b.date}
		if e.link != "" {
			header.Typeflag = tar.TypeSymlink
		} else if strings.HasSuffix(e.name, "/") {
			header.Typeflag = tar.TypeDir
		}
		if err := archive.WriteHeader(header); err != nil {
			return err
		}
		if _, err := archive.Write(e.content); err != nil {
			return err
		}
	}
	return archive.Close()
}

func (b *build) writeZip(w io.Writer) error {
	archive := zip.NewWriter(w)
	for _, e := range []entry{{name: "sigrun.exe", content: b.program}, {name: "LICENSES.txt", content: b.licenses}} {
		file, err := archive.CreateHeader(&zip.FileHeader{Name: e.name, Method: zip.Deflate, Modified: b.date})
		if err != nil {
			return err
		}
		if _, err := file.Write(e.content); err != nil {
			return err
		}
	}
	return archive.Close()
}
