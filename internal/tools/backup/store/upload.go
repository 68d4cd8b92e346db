package store

import (
	"bytes"
	"context"
	"crypto/md5"
	"encoding/base64"
	"time"

	"github.com/minio/minio-go/v7"
)

const (
	// partSize is how many bytes an upload holds in memory. S3 takes 10,000 parts, so a file may have 156 GiB.
	partSize = 16 << 20
	// abortTimeout bounds the cleaning up after a failure.
	abortTimeout = 10 * time.Second
)

// upload writes an object of unknown size: a small one in one request, a large one in parts. The library's own
// uploader cannot abort an upload whose context has ended.
type upload struct {
	ctx    context.Context
	bucket *bucket
	key    string

	pending []byte // at most partSize
	id      string // "" before the first part
	parts   []minio.CompletePart
	size    int64 // of the parts
}

// Write implements io.Writer.
func (u *upload) Write(p []byte) (written int, err error) {
	for written < len(p) {
		if len(u.pending) == partSize {
			if err := u.sendPart(); err != nil {
				return written, err
			}
		}
		n := min(len(p)-written, partSize-len(u.pending))
		u.pending = append(u.pending, p[written:written+n]...)
		written += n
	}
	return written, nil
}

// body returns the pending bytes with their Content-MD5, which buckets with Object Lock demand.
func (u *upload) body() (*bytes.Reader, string) {
	sum := md5.Sum(u.pending)
	return bytes.NewReader(u.pending), base64.StdEncoding.EncodeToString(sum[:])
}

func (u *upload) do(request func(*minio.Core) error) error {
	return u.bucket.do(u.ctx, "write", u.key, request)
}

func (u *upload) sendPart() error {
	return u.do(func(api *minio.Core) (err error) {
		if u.id == "" {
			if u.id, err = api.NewMultipartUpload(u.ctx, u.bucket.name, u.key, minio.PutObjectOptions{}); err != nil {
				return err
			}
		}
		number := len(u.parts) + 1
		body, sum := u.body()
		options := minio.PutObjectPartOptions{Md5Base64: sum}
		part, err := api.PutObjectPart(u.ctx, u.bucket.name, u.key, u.id, number, body, body.Size(), options)
		if err != nil {
			return err
		}
		u.parts = append(u.parts, minio.CompletePart{PartNumber: number, ETag: part.ETag})
		u.size += body.Size()
		u.pending = u.pending[:0]
		return nil
	})
}

func (u *upload) finish() error {
	b := u.bucket
	if u.id == "" {
		return u.do(func(api *minio.Core) error {
			body, sum := u.body()
			_, err := api.PutObject(u.ctx, b.name, u.key, body, body.Size(), sum, "", minio.PutObjectOptions{})
			return err
		})
	}
	if err := u.sendPart(); err != nil {
		return err
	}
	return u.do(func(api *minio.Core) error {
		_, err := api.CompleteMultipartUpload(u.ctx, b.name, u.key, u.id, u.parts, minio.PutObjectOptions{})
		if minio.ToErrorResponse(err).Code != "NoSuchUpload" {
			return err
		}
		// An attempt whose reply was lost may have completed the upload.
		object, failure := api.StatObject(u.ctx, b.name, u.key, minio.StatObjectOptions{})
		if failure != nil || object.Size == u.size {
			return failure
		}
		return err
	})
}

// abort frees the parts. If that fails, List shows them as unfinished.
func (u *upload) abort() {
	if u.id == "" {
		return
	}
	ctx, cancel := context.WithTimeout(context.WithoutCancel(u.ctx), abortTimeout)
	defer cancel()
	_ = u.bucket.abort(ctx, u.key, u.id)
}
