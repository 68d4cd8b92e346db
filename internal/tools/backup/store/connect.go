package store

import (
	"cmp"
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"net"
	"net/http"
	"net/url"
	"os"
	"strings"
	"sync"
	"time"

	"github.com/minio/minio-go/v7"
	"github.com/minio/minio-go/v7/pkg/credentials"
	"golang.org/x/crypto/x509roots/fallback/bundle"

	"sigrun/internal/base/clock"
	"sigrun/internal/net/tlsconfig"
	"sigrun/internal/sys/vfs"
	"sigrun/internal/tools/shared/remote"
)

// S3Options say how to reach a service. The region and the credentials come from where Amazon's tools find them.
type S3Options struct {
	Endpoint string        // http(s)://host[:port]; "" for AWS_ENDPOINT_URL, or else Amazon
	Timeout  time.Duration // how long the service may stay silent; must be positive
}

// requestTries is how often a request is sent before its failure counts.
const requestTries = 5

func connect(o S3Options) (*minio.Core, error) {
	const amazon = "https://s3.amazonaws.com"
	text := cmp.Or(o.Endpoint, os.Getenv("AWS_ENDPOINT_URL_S3"), os.Getenv("AWS_ENDPOINT_URL"), amazon)
	text = strings.TrimSuffix(text, "/")
	endpoint, err := url.Parse(text)
	if err != nil || text != "https://"+endpoint.Host && text != "http://"+endpoint.Host {
		return nil, errors.New("the S3 endpoint must be https://host[:port] or http://host[:port]")
	}

	provideRoots()
	transport := &http.Transport{Proxy: http.ProxyFromEnvironment, DialContext: o.dial, DisableCompression: true}
	if endpoint.Scheme == "https" {
		roots, err := tlsconfig.SystemAuthorities(vfs.OS(""), clock.Real)
		if err != nil {
			return nil, err
		}
		transport.TLSClientConfig = &tls.Config{RootCAs: roots}
	}
	return minio.NewCore(endpoint.Host, &minio.Options{
		Secure:     endpoint.Scheme == "https",
		Region:     cmp.Or(os.Getenv("AWS_REGION"), os.Getenv("AWS_DEFAULT_REGION")),
		Transport:  transport,
		MaxRetries: requestTries,
		Creds:      credentials.New(newKeyFinder()),
	})
}

func (o S3Options) dial(ctx context.Context, network, addr string) (net.Conn, error) {
	dialer := net.Dialer{Timeout: o.Timeout}
	socket, err := dialer.DialContext(ctx, network, addr)
	if err != nil {
		return nil, err
	}
	return remote.WithIdleTimeout(socket, o.Timeout), nil
}

// provideRoots gives Mozilla's authorities to a system that has none, such as Sigrun's image. Importing package
// fallback would do the same, but at the start of every server.
var provideRoots = sync.OnceFunc(func() {
	pool := x509.NewCertPool()
	for root := range bundle.Roots() {
		if cert, err := x509.ParseCertificate(root.Certificate); err == nil {
			pool.AddCertWithConstraint(cert, root.Constraint)
		}
	}
	x509.SetFallbackRoots(pool)
})
