// Package s3test serves one bucket from memory, the way that Amazon's reference of the S3 API describes it. It is for
// what a healthy local service never does: regions, storage classes, policies, retention, throttling and broken
// connections. It checks the region of a signature, but not the signature.
package s3test

import (
	"bytes"
	"encoding/xml"
	"io"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"slices"
	"strings"
	"sync"
	"testing"
)

// Bucket is the name of the only bucket.
const Bucket = "bucket"

// Options describe the bucket.
type Options struct {
	Region string // "" for us-east-1
	// Redirects answers a request for another region with 301, as a regional endpoint does, and not with 400.
	Redirects bool
	Versioned bool
}

// Server is a running service. It is safe for concurrent use.
type Server struct {
	URL string

	options Options

	mu       sync.Mutex
	versions map[string][]*version // by key, from the oldest to the newest; never empty
	uploads  map[string]*upload    // by ID
	lastID   int
	rules    []*rule
	counts   map[string]int // by operation
	signer   string
}

// Start returns a server on the loopback, which stops at the end of the test.
func Start(t testing.TB, o Options) *Server {
	if o.Region == "" {
		o.Region = "us-east-1"
	}
	s := &Server{
		options: o, versions: map[string][]*version{}, uploads: map[string]*upload{}, counts: map[string]int{},
	}
	listener := httptest.NewServer(http.HandlerFunc(s.serve))
	t.Cleanup(func() {
		listener.CloseClientConnections() // ends the stalled replies
		listener.Close()
	})
	s.URL = listener.URL
	return s
}

// Env returns the variables that lead a client to the server, as NAME=VALUE. With keys in them, a client asks nobody
// else for any.
func (s *Server) Env() []string {
	return []string{
		"AWS_ENDPOINT_URL_S3=" + s.URL, "AWS_REGION=us-east-1", "AWS_ACCESS_KEY_ID=id", "AWS_SECRET_ACCESS_KEY=sesame",
	}
}

// Count returns how many requests for an operation have arrived, such as for "ListObjectsV2".
func (s *Server) Count(operation string) int {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.counts[operation]
}

// Signer returns the ID of the access key in the last request, or "" if that was anonymous.
func (s *Server) Signer() string {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.signer
}

// request is a parsed request.
type request struct {
	*http.Request
	bucket, key    string
	signer, region string // from the signature
	body           []byte
}

func parse(raw *http.Request) (r request, err error) {
	r.Request = raw
	r.bucket, r.key, _ = strings.Cut(strings.TrimPrefix(raw.URL.Path, "/"), "/")
	if _, credential, ok := strings.Cut(raw.Header.Get("Authorization"), "Credential="); ok {
		scope := strings.Split(credential, "/")
		r.signer, r.region = scope[0], scope[2]
	}
	r.body, err = io.ReadAll(raw.Body)
	if err == nil && strings.HasPrefix(raw.Header.Get("X-Amz-Content-Sha256"), "STREAMING-") {
		r.body, err = io.ReadAll(httputil.NewChunkedReader(bytes.NewReader(r.body)))
	}
	return r, err
}

// operation is an operation of the API, with what tells its requests apart.
type operation struct {
	name, method string
	parameter    string // "" for any
	handle       func(*Server, http.ResponseWriter, request)
}

// operations has the name that the reference uses, except that DeleteObjectVersion is named after its permission.
var operations = []operation{
	{"GetBucketLocation", http.MethodGet, "location", (*Server).getLocation},
	{"ListObjectsV2", http.MethodGet, "list-type", (*Server).listObjects},
	{"ListObjectVersions", http.MethodGet, "versions", (*Server).listVersions},
	{"ListMultipartUploads", http.MethodGet, "uploads", (*Server).listUploads},
	{"CreateMultipartUpload", http.MethodPost, "uploads", (*Server).createUpload},
	{"UploadPart", http.MethodPut, "uploadId", (*Server).uploadPart},
	{"CompleteMultipartUpload", http.MethodPost, "uploadId", (*Server).completeUpload},
	{"AbortMultipartUpload", http.MethodDelete, "uploadId", (*Server).abortUpload},
	{"DeleteObjectVersion", http.MethodDelete, "versionId", (*Server).deleteVersion},
	{"DeleteObject", http.MethodDelete, "", (*Server).deleteObject},
	{"PutObject", http.MethodPut, "", (*Server).putObject},
	{"GetObject", http.MethodGet, "", (*Server).getObject},
	{"HeadObject", http.MethodHead, "", (*Server).getObject},
}

func (s *Server) serve(w http.ResponseWriter, raw *http.Request) {
	r, err := parse(raw)
	i := slices.IndexFunc(operations, func(op operation) bool {
		return op.method == r.Method && (op.parameter == "" || r.URL.Query().Has(op.parameter))
	})
	switch {
	case err != nil:
		refuse(w, http.StatusBadRequest, "IncompleteBody")
	case i < 0:
		refuse(w, http.StatusNotImplemented, "NotImplemented")
	default:
		s.faultFor(operations[i], r)(w, raw, func() *httptest.ResponseRecorder { return s.answer(operations[i], r) })
	}
}

// answer carries out a request.
func (s *Server) answer(op operation, r request) *httptest.ResponseRecorder {
	s.mu.Lock()
	defer s.mu.Unlock()
	w := httptest.NewRecorder()
	isElsewhere := r.signer != "" && r.region != s.options.Region && op.name != "GetBucketLocation"
	switch {
	case r.bucket != Bucket:
		refuse(w, http.StatusNotFound, "NoSuchBucket")
	case isElsewhere && s.options.Redirects:
		w.Header().Set("X-Amz-Bucket-Region", s.options.Region)
		refuse(w, http.StatusMovedPermanently, "PermanentRedirect")
	case isElsewhere:
		w.WriteHeader(http.StatusBadRequest)
		reply(w, "Error", failure{Code: "AuthorizationHeaderMalformed", Region: s.options.Region})
	default:
		op.handle(s, w, r)
	}
	return w
}

func (s *Server) getLocation(w http.ResponseWriter, _ request) {
	reply(w, "LocationConstraint", strings.TrimPrefix(s.options.Region, "us-east-1"))
}

// failure is the body of an error.
type failure struct {
	Code, Message string
	Region        string `xml:",omitempty"`
}

func refuse(w http.ResponseWriter, status int, code string) {
	w.WriteHeader(status)
	reply(w, "Error", failure{Code: code, Message: "the service says " + code})
}

func reply(w io.Writer, element string, content any) {
	// The client may have gone.
	_ = xml.NewEncoder(w).EncodeElement(content, xml.StartElement{Name: xml.Name{Local: element}})
}
