package rdb

import (
	"bytes"
	"os"
	"reflect"
	"strings"
	"testing"
	"testing/iotest"

	"github.com/klauspost/compress/zstd"
	"github.com/pierrec/lz4/v4"
)

// compressedFiles wraps a file as Valkey 9.2 does, once with each codec.
func compressedFiles(t *testing.T, file []byte) map[string][]byte {
	withLZ4 := bytes.NewBufferString("VCS\x01\x01\x00\x01")
	w := lz4.NewWriter(withLZ4)
	if err := w.Apply(lz4.BlockSizeOption(lz4.Block64Kb)); err != nil {
		t.Fatal(err)
	}
	if _, err := w.Write(file); err != nil || w.Close() != nil {
		t.Fatal("can't compress with LZ4")
	}
	return map[string][]byte{"lz4": withLZ4.Bytes(), "zstd": zstd.EncodeTo([]byte("VCS\x01\x02\x00\x01"), file)}
}

func TestCompressedFileHasTheSameData(t *testing.T) {
	plain, want := sampleFile(t, Version, 100_000, false), newMemorySink()
	if _, err := Load(bytes.NewReader(plain), LoadOptions{}, want); err != nil {
		t.Fatal(err)
	}
	for codec, file := range compressedFiles(t, plain) {
		got := newMemorySink()
		stats, err := Load(iotest.OneByteReader(bytes.NewReader(file)), LoadOptions{Log: got.logf}, got)
		if err != nil || !reflect.DeepEqual(got.dbs, want.dbs) || stats.Bytes != int64(len(file)) {
			t.Errorf("%s: Load = %v after %d bytes, want the plain file's data and %d",
				codec, err, stats.Bytes, len(file))
		}
		if strings.Contains(got.logged(), "checksum disabled") {
			t.Errorf("%s: the log wrongly says that the checksum is disabled: %s", codec, got.logged())
		}
	}
}

// Valkey lets a block refer to the one before, which the Go library can read but not write. The frame in this file is
// from liblz4, with blocks of 64 KB and both kinds of checksums.
func TestLinkedBlocksOfLZ4(t *testing.T) {
	file, err := os.ReadFile("testdata/linked-blocks.lz4.rdb")
	if err != nil {
		t.Fatal(err)
	}
	sink := newMemorySink()
	_, err = Load(bytes.NewReader(file), LoadOptions{}, sink)
	want := entry{strings.Repeat("0123456789abcdefghijklmnopqrstuvwxyz", 5000), NoMeta, 0}
	if err != nil || sink.dbs[0]["long"] != want {
		t.Errorf("the value differs, or the load fails: %v", err)
	}
}

// The file has no checksum of its own, so only that of the frame can find the damage.
func TestDamagedCompressedFile(t *testing.T) {
	plain, want := sampleFile(t, Version, 20, false), newMemorySink()
	if _, err := Load(bytes.NewReader(plain), LoadOptions{}, want); err != nil {
		t.Fatal(err)
	}
	for codec, file := range compressedFiles(t, plain) {
		for i := range file {
			if _, err := Load(bytes.NewReader(file[:i]), LoadOptions{}, newMemorySink()); err == nil {
				t.Errorf("%s: Load accepted a file truncated to %d of %d bytes", codec, i, len(file))
			}
			damaged, got := bytes.Clone(file), newMemorySink()
			damaged[i] ^= 1 << (i % 8)
			_, err := Load(bytes.NewReader(damaged), LoadOptions{}, got)
			same := reflect.DeepEqual(got.dbs, want.dbs) && reflect.DeepEqual(got.aux, want.aux)
			if err == nil && !same {
				t.Errorf("%s: a flip in byte %d gives other data", codec, i)
			}
		}
	}
	for codec, file := range compressedFiles(t, append(plain, 0)) {
		if _, err := Load(bytes.NewReader(file), LoadOptions{}, newMemorySink()); err == nil {
			t.Errorf("%s: content after the end goes unnoticed", codec)
		}
	}
}
