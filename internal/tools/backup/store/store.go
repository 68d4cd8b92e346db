// Package store keeps the files of backups, in a folder or in a bucket of an S3-compatible service. It knows nothing
// about their content.
package store

import (
	"context"
	"errors"
	"io"
	"strings"
	"time"

	"sigrun/internal/sys/vfs"
)

// Store holds files whose names have the form "folder/file". It is safe for concurrent use.
type Store interface {
	// Put stores what write produces. The file appears whole and durable, or not at all.
	Put(ctx context.Context, name string, write func(io.Writer) error) error
	// Open returns the content of a file, which the caller closes. The error is vfs.ErrNotExist or vfs.ErrPermission
	// if it concerns this file alone.
	Open(ctx context.Context, name string) (io.ReadCloser, error)
	// List returns the files in the wanted folders, in no order.
	List(ctx context.Context, wanted func(folder string) bool) ([]File, error)
	// Remove deletes a file from List. One that is gone already is no error.
	Remove(ctx context.Context, f File) error
	// String returns the path or URL, which holds no secret.
	String() string
}

// Unfinished ends the name under which List shows a Put that is running, or whose process has died.
const Unfinished = ".partial"

// File describes a stored file.
type File struct {
	Name     string
	Size     int64     // in bytes
	Modified time.Time // by the store's clock; may be zero if the file is unfinished
	// Denied marks an entry for a whole folder that this user may not list. Name then ends in a slash.
	Denied bool
	// Cold marks a file in a storage class such as Glacier, which opens only while a copy has been fetched from there.
	Cold bool

	uploadID string // set for an unfinished S3 multipart upload
}

// New returns the store at a location, which is s3://bucket/prefix or the path of a folder.
func New(location string, o S3Options) (Store, error) {
	if path, ok := strings.CutPrefix(location, "s3://"); ok {
		return newBucket(path, o)
	}
	// A server's URL in this place must not become a folder that is named after its password.
	login, _, hasAt := strings.Cut(location, "@")
	hasPassword := hasAt && strings.Contains(login, ":") && !strings.ContainsAny(login, `/\`)
	if location == "" || hasPassword || strings.Contains(location, "://") {
		return nil, errors.New("the backup location must be a directory or s3://bucket/prefix")
	}
	return Folder{vfs.OS(""), location}, nil
}
