package store

import (
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"sigrun/internal/testkit"
)

// An archiver needs no restart after a change of keys, because the library reads their file for each request.
func TestCredentialsAreReadAgain(t *testing.T) {
	service := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		status := http.StatusForbidden
		if strings.Contains(r.Header.Get("Authorization"), "Credential=current/") {
			status = http.StatusNoContent
		}
		w.WriteHeader(status)
	}))
	defer service.Close()

	file := filepath.Join(t.TempDir(), "credentials")
	useKey := func(id string) {
		profile := "[default]\naws_access_key_id = " + id + "\naws_secret_access_key = secret\n"
		testkit.NoError(t, os.WriteFile(file, []byte(profile), 0o600))
	}
	for _, name := range []string{"ACCESS_KEY", "ACCESS_KEY_ID", "SECRET_KEY", "SECRET_ACCESS_KEY", "PROFILE"} {
		t.Setenv("AWS_"+name, "")
	}
	t.Setenv("AWS_SHARED_CREDENTIALS_FILE", file)
	t.Setenv("AWS_REGION", "us-east-1")
	b, err := newBucket("bucket", S3Options{Endpoint: service.URL, Timeout: time.Minute})
	testkit.NoError(t, err)

	useKey("revoked")
	if b.Remove(t.Context(), File{Name: "old"}) == nil {
		t.Fatal("the service has accepted a revoked key")
	}
	useKey("current")
	testkit.NoError(t, b.Remove(t.Context(), File{Name: "old"}))
}
