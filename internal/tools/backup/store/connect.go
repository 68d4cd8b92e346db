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
	"sigrun/internal/tools/shared/report"
)

// S3Options say how to reach a service. The region and the credentials come from where Amazon's tools find them.
type S3Options struct {
	Endpoint string        // http(s)://host[:port]; "" for AWS_ENDPOINT_URL, or else Amazon
	Timeout  time.Duration // how long a request may go without progress; must be positive
	// Warn tells the user that Remove frees no space. nil stands for the standard error.
	Warn func(format string, args ...any)
}

// silence is how long a connection may stay silent. It leaves time for another one.
func (o S3Options) silence() time.Duration { return o.Timeout / 2 }

// client signs its requests for one region.
type client struct {
	api    *minio.Core
	region string // "" if the library finds it out
}

// connect prepares the client, and sends nothing yet.
func (b *bucket) connect() error {
	o := b.options
	if o.Warn == nil {
		b.options.Warn = report.New(os.Stdout, os.Stderr).Warn
	}
	const amazon = "https://s3.amazonaws.com"
	text := cmp.Or(o.Endpoint, os.Getenv("AWS_ENDPOINT_URL_S3"), os.Getenv("AWS_ENDPOINT_URL"), amazon)
	text = strings.TrimSuffix(text, "/")
	endpoint, err := url.Parse(text)
	if err != nil || text != "https://"+endpoint.Host && text != "http://"+endpoint.Host {
		return errors.New("the S3 endpoint must be https://host[:port] or http://host[:port]")
	}

	provideRoots()
	transport := &http.Transport{Proxy: http.ProxyFromEnvironment, DialContext: o.dial, DisableCompression: true}
	if endpoint.Scheme == "https" {
		roots, err := tlsconfig.SystemAuthorities(vfs.OS(""), clock.Real)
		if err != nil {
			return err
		}
		transport.TLSClientConfig = &tls.Config{RootCAs: roots}
	}
	keys := credentials.New(&keyFinder{transport: transport.Clone()})
	transport.DialContext = func(ctx context.Context, network, addr string) (net.Conn, error) {
		socket, err := o.dial(ctx, network, addr)
		b.wasReached.CompareAndSwap(false, err == nil)
		return socket, err
	}
	b.host = endpoint.Host
	b.settings = minio.Options{
		Secure: endpoint.Scheme == "https", Transport: markerWatch{transport}, Creds: keys,
		MaxRetries: 1, // do repeats the requests
	}
	return b.useRegion(cmp.Or(os.Getenv("AWS_REGION"), os.Getenv("AWS_DEFAULT_REGION")))
}

// useRegion replaces the client, because the library keeps to a region that it was given.
func (b *bucket) useRegion(region string) error {
	settings := b.settings
	settings.Region = region
	api, err := minio.NewCore(b.host, &settings)
	if err == nil {
		b.client.Store(&client{api, region})
	}
	return err
}

func (o S3Options) dial(ctx context.Context, network, addr string) (net.Conn, error) {
	dialer := net.Dialer{Timeout: o.silence()}
	socket, err := dialer.DialContext(ctx, network, addr)
	if err != nil {
		return nil, err
	}
	return remote.WithIdleTimeout(socket, o.silence()), nil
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
