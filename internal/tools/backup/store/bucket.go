package store

import (
	"context"
	"errors"
	"fmt"
	"io"
	"path"
	"slices"
	"strings"

	"github.com/minio/minio-go/v7"
	"github.com/minio/minio-go/v7/pkg/s3utils"

	"sigrun/internal/sys/vfs"
)

// bucket is a Store in an S3-compatible service.
type bucket struct {
	api    *minio.Core
	name   string
	prefix string // empty, or ends in a slash
}

// newBucket takes "bucket/prefix". Its errors do not quote that, in case somebody has put credentials there.
func newBucket(location string, o S3Options) (Store, error) {
	name, prefix, _ := strings.Cut(location, "/")
	if s3utils.CheckValidBucketName(name) != nil || strings.ContainsAny(location, "@?") {
		return nil, errors.New("expected s3://bucket/prefix, with the credentials in AWS_ACCESS_KEY_ID and " +
			"AWS_SECRET_ACCESS_KEY")
	}
	api, err := connect(o)
	if err != nil {
		return nil, err
	}
	return &bucket{api, name, strings.TrimLeft(path.Clean("/"+prefix)+"/", "/")}, nil
}

// String implements Store.
func (b *bucket) String() string { return "s3://" + path.Join(b.name, b.prefix) }

// Put implements Store.
func (b *bucket) Put(ctx context.Context, name string, write func(io.Writer) error) error {
	u := &upload{ctx: ctx, bucket: b, key: b.prefix + name}
	err := write(u)
	if err == nil {
		err = b.wrap("write", u.key, u.finish())
	}
	if err != nil {
		u.abort()
	}
	return err
}

// Open implements Store.
func (b *bucket) Open(ctx context.Context, name string) (io.ReadCloser, error) {
	body, _, _, err := b.api.GetObject(ctx, b.name, b.prefix+name, minio.GetObjectOptions{})
	return body, b.wrap("open", b.prefix+name, err)
}

// List implements Store. It leaves out unfinished uploads if the service does not show them to this user.
func (b *bucket) List(ctx context.Context, wanted func(string) bool) (files []File, err error) {
	add := func(key string, f File) {
		f.Name = strings.TrimPrefix(key, b.prefix)
		if wanted(path.Dir(f.Name)) {
			files = append(files, f)
		}
	}
	for o := range b.api.ListObjectsIter(ctx, b.name, minio.ListObjectsOptions{Prefix: b.prefix, Recursive: true}) {
		if o.Err != nil {
			return nil, b.wrap("list", b.prefix, o.Err)
		}
		add(o.Key, File{Size: o.Size, Modified: o.LastModified})
	}
	for u := range b.api.ListIncompleteUploads(ctx, b.name, b.prefix, true) {
		if u.Err == nil {
			add(u.Key+Unfinished, File{Modified: u.Initiated, uploadID: u.UploadID})
		}
	}
	return files, context.Cause(ctx)
}

// Remove implements Store.
func (b *bucket) Remove(ctx context.Context, f File) (err error) {
	key := b.prefix + f.Name
	if f.uploadID != "" {
		err = b.api.AbortMultipartUpload(ctx, b.name, strings.TrimSuffix(key, Unfinished), f.uploadID)
	} else {
		err = b.api.RemoveObject(ctx, b.name, key, minio.RemoveObjectOptions{})
	}
	return unlessMissing(b.wrap("remove", key, err))
}

// missingCodes are the errors of a service that mean vfs.ErrNotExist.
var missingCodes = []string{"NoSuchKey", "NoSuchUpload"}

// wrap adds the operation and the URL to an error.
func (b *bucket) wrap(operation, key string, err error) error {
	if err == nil {
		return nil
	}
	if slices.Contains(missingCodes, minio.ToErrorResponse(err).Code) {
		err = vfs.ErrNotExist
	}
	return fmt.Errorf("%s s3://%s/%s: %w", operation, b.name, key, err)
}
