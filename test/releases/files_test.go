package releases

import (
	"archive/tar"
	"bytes"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/klauspost/compress/zstd"

	"sigrun/internal/testkit"
)

const archiveSuffix = ".tar.zst"

func readFile(t *testing.T, path string) string {
	t.Helper()
	text, err := os.ReadFile(path)
	testkit.NoError(t, err)
	return string(text)
}

func writeFile(t *testing.T, path, text string) {
	t.Helper()
	testkit.NoError(t, os.MkdirAll(filepath.Dir(path), 0o700))
	testkit.NoError(t, os.WriteFile(path, []byte(text), 0o600))
}

// pack stores the files in dir with their exact times, by which a server knows its tier and its newest file. It leaves
// out the servers' logs.
func pack(t *testing.T, dir, archive string) {
	var packed bytes.Buffer
	compressor, err := zstd.NewWriter(&packed, zstd.WithEncoderLevel(zstd.SpeedBestCompression),
		zstd.WithWindowSize(32<<20)) // the same data come again after megabytes of zeros
	testkit.NoError(t, err)
	w := tar.NewWriter(compressor)
	testkit.NoError(t, fs.WalkDir(os.DirFS(dir), ".", func(name string, entry fs.DirEntry, err error) error {
		if err != nil || entry.IsDir() || entry.Name() == "stdout.log" {
			return err
		}
		info, err := entry.Info()
		testkit.NoError(t, err)
		testkit.NoError(t, w.WriteHeader(&tar.Header{
			Name: name, Mode: int64(info.Mode()), Size: info.Size(), ModTime: info.ModTime(), Format: tar.FormatPAX,
		}))
		_, err = io.WriteString(w, readFile(t, filepath.Join(dir, name)))
		return err
	}))
	testkit.NoError(t, w.Close())
	testkit.NoError(t, compressor.Close())
	testkit.NoError(t, os.WriteFile(archive, packed.Bytes(), 0o644))
}

// unpack extracts an archive into a new directory, and returns that.
func unpack(t *testing.T, archive string) string {
	dir := t.TempDir()
	decompressor, err := zstd.NewReader(strings.NewReader(readFile(t, archive)))
	testkit.NoError(t, err)
	defer decompressor.Close()
	for r := tar.NewReader(decompressor); ; {
		header, err := r.Next()
		if err == io.EOF {
			return dir
		}
		testkit.NoError(t, err)
		path := filepath.Join(dir, header.Name)
		testkit.NoError(t, os.MkdirAll(filepath.Dir(path), 0o700))
		f, err := os.OpenFile(path, os.O_CREATE|os.O_WRONLY, fs.FileMode(header.Mode))
		testkit.NoError(t, err)
		_, err = io.Copy(f, r)
		testkit.NoError(t, err)
		testkit.NoError(t, f.Close())
		testkit.NoError(t, os.Chtimes(path, header.ModTime, header.ModTime))
	}
}
