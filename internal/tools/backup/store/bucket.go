package store

import (
	"context"
	"errors"
	"io"
	"path"
	"slices"
	"strings"
	"sync"
	"sync/atomic"

	"sigrun/internal/base/clock"

	"github.com/minio/minio-go/v7"
	"github.com/minio/minio-go/v7/pkg/s3utils"
)

// bucket is a Store in an S3-compatible service.
type bucket struct {
	name    string
	prefix  string // empty, or ends in a slash
	options S3Options

	host     string
	settings minio.Options // all but the region
	client   atomic.Pointer[client]

	wasReached atomic.Bool
	// hurryUntil is set when a request is given up, so that the cleaning up after it does not wait all over again.
	hurryUntil clock.Atomic[clock.Mono]
	hasWarned  sync.Once
}

// newBucket takes "bucket/prefix". Its errors do not quote that, in case somebody has put credentials there.
func newBucket(location string, o S3Options) (Store, error) {
	name, prefix, _ := strings.Cut(location, "/")
	if s3utils.CheckValidBucketName(name) != nil || strings.ContainsAny(location, "@?") {
		return nil, errors.New("expected s3://bucket/prefix, with the credentials in AWS_ACCESS_KEY_ID and " +
			"AWS_SECRET_ACCESS_KEY")
	}
	b := &bucket{name: name, prefix: strings.TrimLeft(path.Clean("/"+prefix)+"/", "/"), options: o}
	return b, b.connect()
}

// String implements Store.
func (b *bucket) String() string { return "s3://" + path.Join(b.name, b.prefix) }

// Put implements Store.
func (b *bucket) Put(ctx context.Context, name string, write func(io.Writer) error) error {
	u := &upload{ctx: ctx, bucket: b, key: b.prefix + name}
	err := write(u)
	if err == nil {
		err = u.finish()
	}
	if err != nil {
		u.abort()
	}
	return err
}

// Open implements Store.
func (b *bucket) Open(ctx context.Context, name string) (io.ReadCloser, error) {
	d := &download{ctx: ctx, bucket: b, key: b.prefix + name}
	return d, b.do(ctx, "open", d.key, d.open)
}

// List implements Store. It leaves out unfinished uploads if the service does not show them to this user.
func (b *bucket) List(ctx context.Context, wanted func(string) bool) (files []File, err error) {
	isWanted := func(key string) bool { return wanted(path.Dir(strings.TrimPrefix(key, b.prefix))) }
	add := func(key string, f File) {
		if isWanted(key) {
			f.Name = strings.TrimPrefix(key, b.prefix)
			files = append(files, f)
		}
	}
	// The other folders may have millions of files, so ask only for the prefix that the wanted ones share.
	var folders []string
	err = b.each(ctx, minio.ListObjectsOptions{Prefix: b.prefix}, func(o minio.ObjectInfo) {
		if strings.HasSuffix(o.Key, "/") && isWanted(o.Key) {
			folders = append(folders, o.Key)
		}
	})
	if err == nil && len(folders) > 0 {
		query := minio.ListObjectsOptions{Prefix: commonPrefix(folders), Recursive: true}
		if s3utils.IsS3ExpressBucket(b.name) { // takes only whole folders
			query.Prefix = b.prefix
		}
		err = b.each(ctx, query, func(o minio.ObjectInfo) {
			isCold := o.StorageClass == "GLACIER" || o.StorageClass == "DEEP_ARCHIVE"
			add(o.Key, File{Size: o.Size, Modified: o.LastModified, Cold: isCold})
		})
	}
	if err != nil {
		return nil, err
	}
	complete := len(files)
	_ = b.do(ctx, "list", b.prefix, func(api *minio.Core) error {
		files = files[:complete]
		for u := range api.ListIncompleteUploads(ctx, b.name, b.prefix, true) {
			if u.Err != nil {
				return u.Err
			}
			add(u.Key+Unfinished, File{Modified: u.Initiated, uploadID: u.UploadID})
		}
		return nil
	})
	return files, context.Cause(ctx)
}

func commonPrefix(keys []string) string {
	prefix, last := slices.Min(keys), slices.Max(keys)
	for !strings.HasPrefix(last, prefix) {
		prefix = prefix[:len(prefix)-1]
	}
	return prefix
}

// each visits the entries of a listing. After a failure it goes on with the page that has failed.
func (b *bucket) each(ctx context.Context, query minio.ListObjectsOptions, visit func(minio.ObjectInfo)) (err error) {
	for hasMore := true; hasMore && err == nil; {
		start := query.StartAfter
		err = b.do(ctx, "list", query.Prefix, func(api *minio.Core) error {
			for o := range api.ListObjectsIter(ctx, b.name, query) {
				if o.Err != nil && query.StartAfter == start {
					return o.Err
				}
				if o.Err != nil { // the pages so far are progress, so the timeout starts anew
					return nil
				}
				visit(o)
				query.StartAfter = max(query.StartAfter, o.Key)
			}
			hasMore = false
			return ctx.Err() // the library just ends the listing then
		})
	}
	return err
}
