package store

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"sigrun/internal/base/rng"
	"sigrun/internal/sys/vfs"
	"sigrun/internal/testkit"
	"sigrun/internal/testkit/s3test"
)

// patient is a timeout that no test reaches.
const patient = time.Hour

// rig is a store in a test server.
type rig struct {
	*testing.T
	*s3test.Server
	store Store
}

// newRig replaces all of Amazon's variables, so that no request can leave the machine.
func newRig(t *testing.T, o s3test.Options) *rig {
	r := &rig{T: t, Server: s3test.Start(t, o)}
	for _, variable := range os.Environ() {
		if name, _, _ := strings.Cut(variable, "="); strings.HasPrefix(name, "AWS_") {
			t.Setenv(name, "")
		}
	}
	r.setenv(r.Env()...)
	r.connect(patient)
	return r
}

func (r *rig) setenv(variables ...string) {
	for _, variable := range variables {
		name, value, _ := strings.Cut(variable, "=")
		r.Setenv(name, value)
	}
}

func (r *rig) connect(timeout time.Duration) {
	var err error
	r.store, err = New("s3://"+s3test.Bucket+"/db", S3Options{Timeout: timeout})
	testkit.NoError(r, err)
}

func (r *rig) write(name string, content []byte) error {
	return r.store.Put(r.Context(), name, func(w io.Writer) error {
		_, err := w.Write(content)
		return err
	})
}

func (r *rig) read(name string) ([]byte, error) {
	f, err := r.store.Open(r.Context(), name)
	if err != nil {
		return nil, err
	}
	defer f.Close()
	return io.ReadAll(f)
}

func (r *rig) wantContent(name string, want []byte) {
	r.Helper()
	if got, err := r.read(name); err != nil || !bytes.Equal(got, want) {
		r.Fatalf("got %d bytes and %v, want the %d that were stored", len(got), err, len(want))
	}
}

// list returns the files in the folders with a prefix.
func (r *rig) list(prefix string) []File {
	r.Helper()
	files, err := r.store.List(r.Context(), func(folder string) bool { return strings.HasPrefix(folder, prefix) })
	testkit.NoError(r, err)
	return files
}

// useAll takes a file through its whole life.
func (r *rig) useAll(content []byte) {
	r.Helper()
	testkit.NoError(r, r.write("a/file", content))
	r.wantContent("a/file", content)
	files := r.list("")
	if len(files) != 1 || files[0].Size != int64(len(content)) {
		r.Fatalf("got the files %v, want one of %d bytes", files, len(content))
	}
	testkit.NoError(r, r.store.Remove(r.Context(), files[0]))
	if left := r.Stored(""); len(left) > 0 {
		r.Fatalf("the bucket still has %v", left)
	}
}

func (r *rig) wantError(err error, text string) {
	r.Helper()
	if err == nil || !strings.Contains(err.Error(), text) || strings.Contains(err.Error(), "hunter2") {
		r.Fatalf("got %v, want an error with %q and without the secret", err, text)
	}
}

func noise(size int) []byte {
	content := make([]byte, size)
	rng.Read(content)
	return content
}

func TestEachRequestIsRepeated(t *testing.T) {
	r := newRig(t, s3test.Options{Versioned: true})
	for operation := range strings.FieldsSeq("CreateMultipartUpload UploadPart CompleteMultipartUpload PutObject " +
		"GetObject ListObjectsV2 ListMultipartUploads DeleteObject ListObjectVersions DeleteObjectVersion") {
		r.Inject(operation, "", s3test.InTurn(s3test.SlowDown))
	}
	r.useAll(noise(partSize + 1))
	r.useAll(nil)
	if r.Count("ListMultipartUploads") != 3 {
		t.Error("the unfinished uploads were passed over")
	}
}

func TestTransientFailures(t *testing.T) {
	for name, faults := range map[string][]s3test.Fault{
		"throttling": slices.Repeat([]s3test.Fault{s3test.SlowDown}, 6),
		"lost reply": {s3test.LoseReply},
		"others": {
			s3test.Refuse(http.StatusBadGateway, ""), s3test.Refuse(http.StatusTooManyRequests, "TooManyRequests"),
			s3test.Refuse(http.StatusBadRequest, "RequestTimeout"),
		},
	} {
		t.Run(name, func(t *testing.T) {
			r := newRig(t, s3test.Options{Versioned: true})
			r.Inject("", "", s3test.InTurn(faults...))
			r.useAll(noise(100))
		})
	}
}

func TestPermanentFailuresAreNotRepeated(t *testing.T) {
	for _, c := range []struct {
		status     int
		code, text string
		isRefusal  bool // concerns one object, and not the whole store
	}{
		{http.StatusForbidden, "AccessDenied", "AccessDenied", true},
		{http.StatusForbidden, "InvalidObjectState", "Glacier", true},
		{http.StatusBadRequest, "KMS.DisabledException", "KMS.DisabledException", true},
		{http.StatusForbidden, "SignatureDoesNotMatch", "SignatureDoesNotMatch", false},
		{http.StatusNotImplemented, "NotImplemented", "NotImplemented", false},
	} {
		r := newRig(t, s3test.Options{})
		r.Inject("", "", s3test.InTurn(s3test.Refuse(c.status, c.code)))
		_, err := r.read("a/file")
		r.wantError(err, c.text)
		if errors.Is(err, vfs.ErrPermission) != c.isRefusal {
			t.Errorf("%s: want ErrPermission to be %v", c.code, c.isRefusal)
		}
	}
}

func TestWrongEndpointFailsAtOnce(t *testing.T) {
	r := newRig(t, s3test.Options{})
	untrusted := httptest.NewTLSServer(nil)
	defer untrusted.Close()
	for endpoint, text := range map[string]string{
		fmt.Sprint("http://127.0.0.1:", testkit.FreePort(t)): "refused",
		strings.Replace(r.URL, "http", "https", 1):           "HTTP response",
		untrusted.URL: "certificate",
	} {
		t.Setenv("AWS_ENDPOINT_URL_S3", endpoint)
		r.connect(patient)
		r.wantError(r.write("a/file", nil), text)
	}
}

func TestTimeoutEndsTheWaiting(t *testing.T) {
	const timeout = time.Second
	for _, fault := range []s3test.Fault{s3test.SlowDown, s3test.Stall(0), s3test.Break(0)} {
		r := newRig(t, s3test.Options{})
		r.connect(timeout)
		r.Put("db/a/file", noise(100))
		r.Inject("", "", fault)
		began := time.Now()
		_, err := r.read("a/file")
		r.wantError(err, "no progress for 1s")
		if waited := time.Since(began); waited < timeout {
			t.Errorf("gave up after %v", waited)
		}
	}
}

// Neither the upload nor the cleaning up after it may go on waiting.
func TestInterruptEndsTheWaiting(t *testing.T) {
	r := newRig(t, s3test.Options{})
	ctx, interrupt := context.WithCancel(t.Context())
	r.Inject("AbortMultipartUpload", "", s3test.SlowDown)
	r.Inject("UploadPart", "", s3test.SlowDown)
	result := make(chan error)
	go func() {
		result <- r.store.Put(ctx, "a/file", func(w io.Writer) error {
			_, err := w.Write(make([]byte, partSize+1))
			return err
		})
	}()
	testkit.Eventually(t, "a second attempt", func() bool { return r.Count("UploadPart") > 1 })
	interrupt()
	if err := <-result; !errors.Is(err, context.Canceled) || r.Count("AbortMultipartUpload") != 1 {
		t.Errorf("got %v after %d attempts to abort, want one", err, r.Count("AbortMultipartUpload"))
	}
}

func TestDownloadResumes(t *testing.T) {
	r := newRig(t, s3test.Options{})
	content := noise(10_000)
	r.Put("db/a/file", content)
	end := r.Inject("", "", s3test.Break(3000)) // starting over would never get to the end
	r.wantContent("a/file", content)
	end()

	r.connect(4 * time.Second)
	r.Inject("", "", s3test.InTurn(s3test.Stall(3000)))
	r.wantContent("a/file", content)
}

func TestDownloadJoinsOnlyWhatBelongsTogether(t *testing.T) {
	for name, disturb := range map[string]func(*rig, *http.Request){
		"replaced object": func(r *rig, _ *http.Request) { r.Put("db/a/file", noise(10_000)) },
		"ignored range":   func(_ *rig, request *http.Request) { request.Header.Del("Range") },
	} {
		t.Run(name, func(t *testing.T) {
			r := newRig(t, s3test.Options{})
			r.Put("db/a/file", noise(10_000))
			r.Inject("", "", s3test.InTurn(s3test.Break(3000),
				func(w http.ResponseWriter, request *http.Request, answer func() *httptest.ResponseRecorder) {
					disturb(r, request)
					s3test.Pass(w, request, answer)
				}))
			if got, err := r.read("a/file"); err == nil || len(got) != 3000 || r.Count("GetObject") != 2 {
				t.Errorf("got %d bytes and %v in %d requests", len(got), err, r.Count("GetObject"))
			}
		})
	}
}

func TestUncertainEndOfUpload(t *testing.T) {
	r := newRig(t, s3test.Options{})
	content := noise(partSize + 1)
	end := r.Inject("CompleteMultipartUpload", "",
		s3test.InTurn(s3test.Refuse(http.StatusOK, "InternalError"), s3test.LoseReply))
	r.Inject("HeadObject", "", s3test.InTurn(s3test.SlowDown))
	r.useAll(content)
	end()

	// A lifecycle rule has aborted the upload, and an earlier object must not pass for its result.
	r.Put("db/a/file", noise(100))
	r.Inject("CompleteMultipartUpload", "", s3test.Refuse(http.StatusNotFound, "NoSuchUpload"))
	r.wantError(r.write("a/file", content), "does not exist")
}

func TestBucketInAnotherRegion(t *testing.T) {
	for _, region := range []string{"us-west-2", ""} {
		for _, redirects := range []bool{false, true} {
			t.Run(fmt.Sprint(region, ",", redirects), func(t *testing.T) {
				r := newRig(t, s3test.Options{Region: "eu-central-1", Redirects: redirects})
				r.Inject("GetBucketLocation", "", s3test.Deny)
				t.Setenv("AWS_REGION", region)
				r.connect(patient)
				r.useAll(noise(100))
				if r.Count("GetObject") != 1 {
					t.Error("the region was forgotten")
				}
			})
		}
	}
}

func TestListingSkipsOtherFolders(t *testing.T) {
	r := newRig(t, s3test.Options{})
	const segments = 5 * s3test.PageSize
	for i := range segments {
		r.Put(fmt.Sprint("db/stream-1/", i), nil)
	}
	for _, key := range []string{"db/2026/file", "db/2031/file", "db/2031/deeper/file", "db/2040", "db2/2026/file"} {
		r.Put(key, nil)
	}
	files, err := r.store.List(t.Context(), func(folder string) bool { return len(folder) == len("2026") })
	if err != nil || len(files) != 2 || r.Count("ListObjectsV2") > 2 {
		t.Errorf("got %v and %v in %d requests, want 2 files in 2", files, err, r.Count("ListObjectsV2"))
	}

	before := r.Count("ListObjectsV2")
	r.Inject("ListObjectsV2", "", s3test.InTurn(s3test.Pass, s3test.Pass, s3test.Pass, s3test.Break(100)))
	if got, requests := len(r.list("stream")), r.Count("ListObjectsV2")-before; got != segments || requests != 7 {
		t.Errorf("got %d files in %d requests, want %d, and only the broken page twice", got, requests, segments)
	}
}

func TestRemoveTakesTheVersionsOfOneObject(t *testing.T) {
	r := newRig(t, s3test.Options{Versioned: true})
	for _, key := range []string{"db/a/file", "db/a/file", "db/a/file.notes"} {
		r.Put(key, noise(100))
	}
	testkit.NoError(t, r.store.Remove(t.Context(), File{Name: "a/file"}))
	if left := r.Stored(""); !slices.Equal(left, []string{"db/a/file.notes"}) {
		t.Errorf("the bucket has %v", left)
	}
}
