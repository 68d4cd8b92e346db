package store

import (
	"cmp"
	"context"
	"io"

	"github.com/minio/minio-go/v7"
)

// download reads an object, and goes on where a connection has broken.
type download struct {
	ctx    context.Context
	bucket *bucket
	key    string

	body   io.ReadCloser // nil after a failure
	etag   string        // from the first reply
	offset int64
}

// open asks for the rest of the object, unless that is on its way.
func (d *download) open(api *minio.Core) error {
	if d.body != nil {
		return nil
	}
	var options minio.GetObjectOptions
	if d.offset > 0 { // neither call can fail then, unless the service has no ETags
		_ = options.SetRange(d.offset, 0)
		_ = options.SetMatchETag(d.etag)
	}
	body, object, header, err := api.GetObject(d.ctx, d.bucket.name, d.key, options)
	if err != nil {
		return err
	}
	if d.offset > 0 && header.Get("Content-Range") == "" {
		body.Close()
		return minio.ErrorResponse{Message: "the download broke off, and the service cannot resume it"}
	}
	d.body, d.etag = body, object.ETag
	return nil
}

// Read implements io.Reader.
func (d *download) Read(p []byte) (n int, err error) {
	var end error
	err = d.bucket.do(d.ctx, "read", d.key, func(api *minio.Core) error {
		if err := d.open(api); err != nil {
			return err
		}
		n, err = d.body.Read(p)
		d.offset += int64(n)
		if err == nil || err == io.EOF {
			end = err
			return nil
		}
		d.Close()
		if n > 0 {
			return nil
		}
		return err
	})
	return n, cmp.Or(err, end)
}

// Close implements io.Closer.
func (d *download) Close() (err error) {
	if d.body != nil {
		d.body, err = nil, d.body.Close()
	}
	return err
}
