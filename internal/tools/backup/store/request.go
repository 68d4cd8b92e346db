package store

import (
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"net/http"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/minio/minio-go/v7"

	"sigrun/internal/base/clock"
	"sigrun/internal/base/rng"
	"sigrun/internal/sys/vfs"
)

// The pause between two attempts doubles from firstPause to longestPause, less a random part.
const (
	firstPause   = 50 * time.Millisecond
	longestPause = 5 * time.Second
)

// do sends every request. It repeats one that may yet succeed, until the timeout has passed since its first failure.
// The error has the operation and the URL.
func (b *bucket) do(ctx context.Context, operation, key string, request func(*minio.Core) error) error {
	var deadline clock.Mono
	for pause := firstPause; ; pause = min(2*pause, longestPause) {
		c := b.client.Load()
		err := request(c.api)
		if err == nil {
			return nil
		}
		now := clock.Real.Mono()
		if deadline == 0 {
			deadline = now.Add(b.options.Timeout)
			if isSilence(err) { // the failure began with the silence
				deadline = deadline.Add(-b.options.silence())
			}
		}
		region := minio.ToErrorResponse(err).Region
		hasMoved := region != "" && region != c.region && b.useRegion(region) == nil
		if hasMoved || b.isTransient(err) && now >= b.hurryUntil.Load() {
			jitter := time.Duration(rng.NewRandom().Uint64n(uint64(pause / 2)))
			if now < deadline && clock.SleepContext(ctx, min(pause-jitter, deadline.Sub(now))) {
				continue
			}
			b.hurryUntil.Store(clock.Real.Mono().Add(abortTimeout))
			err = fmt.Errorf("no progress for %v: %w", b.options.Timeout, err)
		}
		return fmt.Errorf("%s s3://%s/%s: %w", operation, b.name, key, cmp.Or(context.Cause(ctx), explain(err)))
	}
}

// transientCodes come with the status 400, or with 200 at the end of an upload.
var transientCodes = []string{"InternalError", "SlowDown", "RequestTimeout", "KMS.ThrottlingException"}

// isTransient reports whether another attempt may succeed. As long as the service has never been reached, a refused
// connection or a lack of credentials is most likely a wrong setting.
func (b *bucket) isTransient(err error) bool {
	if reply, ok := err.(minio.ErrorResponse); ok {
		status := reply.StatusCode
		return status >= http.StatusInternalServerError && status != http.StatusNotImplemented ||
			status == http.StatusRequestTimeout || status == http.StatusTooManyRequests ||
			slices.Contains(transientCodes, reply.Code)
	}
	_, isUntrusted := errors.AsType[*tls.CertificateVerificationError](err)
	return isSilence(err) || b.wasReached.Load() && !isUntrusted && !errors.Is(err, http.ErrSchemeMismatch)
}

// isSilence reports whether connecting, reading or writing has timed out.
func isSilence(err error) bool {
	return errors.Is(err, os.ErrDeadlineExceeded) || errors.Is(err, context.DeadlineExceeded)
}

// explain gives the errors that concern a single object the meaning that they have in a folder.
func explain(err error) error {
	switch code := minio.ToErrorResponse(err).Code; {
	case code == "NoSuchKey" || code == "NoSuchUpload" || code == "NoSuchVersion":
		return vfs.ErrNotExist
	case code == "InvalidObjectState":
		return fmt.Errorf(`%w until "aws s3api restore-object" has fetched it from Glacier`, vfs.ErrPermission)
	case code == "AccessDenied" || strings.HasPrefix(code, "KMS.") && !slices.Contains(transientCodes, code):
		return fmt.Errorf("%w (%v)", vfs.ErrPermission, err)
	}
	return err
}
