package store

import (
	"context"
	"net/http"
	"strings"

	"github.com/minio/minio-go/v7"
)

// Remove implements Store. In a versioned bucket, a deletion only hides an object under a delete marker. Remove then
// deletes the versions too. If the bucket's owner does not allow that, the object stays hidden, and the user is warned.
func (b *bucket) Remove(ctx context.Context, f File) error {
	key := b.prefix + f.Name
	if f.uploadID != "" {
		return b.abort(ctx, strings.TrimSuffix(key, Unfinished), f.uploadID)
	}
	var isMarked bool
	if err := b.remove(context.WithValue(ctx, markerKey{}, &isMarked), key, ""); err != nil || !isMarked {
		return err
	}
	if err := b.removeVersions(ctx, key); err != nil && ctx.Err() == nil {
		b.hasWarned.Do(func() {
			b.options.Warn("removing files from %s frees no space, because their old versions stay: %v; add a "+
				"lifecycle rule that expires noncurrent versions, or, if Object Lock does not hold them, allow "+
				"s3:ListBucketVersions and s3:DeleteObjectVersion", b, err)
		})
	}
	return context.Cause(ctx)
}

// removeVersions deletes the markers last, so that no version comes back. It never asks to bypass a retention.
func (b *bucket) removeVersions(ctx context.Context, key string) error {
	ids := map[bool][]string{} // by whether they are markers
	err := b.each(ctx, minio.ListObjectsOptions{Prefix: key, WithVersions: true}, func(o minio.ObjectInfo) {
		if o.Key == key {
			ids[o.IsDeleteMarker] = append(ids[o.IsDeleteMarker], o.VersionID)
		}
	})
	for _, id := range append(ids[false], ids[true]...) {
		if err == nil {
			err = b.remove(ctx, key, id)
		}
	}
	return err
}

func (b *bucket) remove(ctx context.Context, key, version string) error {
	return unlessMissing(b.do(ctx, "remove", key, func(api *minio.Core) error {
		return api.RemoveObject(ctx, b.name, key, minio.RemoveObjectOptions{VersionID: version})
	}))
}

func (b *bucket) abort(ctx context.Context, key, uploadID string) error {
	return unlessMissing(b.do(ctx, "remove", key+Unfinished, func(api *minio.Core) error {
		return api.AbortMultipartUpload(ctx, b.name, key, uploadID)
	}))
}

// markerKey is the key of a *bool in a request's context, which learns whether the request has left a delete marker.
type markerKey struct{}

// markerWatch reads the header for markerKey, which the library does not pass on.
type markerWatch struct{ http.RoundTripper }

// RoundTrip implements http.RoundTripper.
func (w markerWatch) RoundTrip(request *http.Request) (*http.Response, error) {
	reply, err := w.RoundTripper.RoundTrip(request)
	if isMarked, ok := request.Context().Value(markerKey{}).(*bool); ok && err == nil {
		*isMarked = reply.Header.Get("X-Amz-Delete-Marker") == "true"
	}
	return reply, err
}
