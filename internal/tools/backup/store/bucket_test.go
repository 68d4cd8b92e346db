package store

import (
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"sigrun/internal/base/textfile/textfiletest"
	"sigrun/internal/testkit"
)

// bucketWithKeyFile returns a bucket that accepts only the key "current", and the path of the file for keys.
func bucketWithKeyFile(t *testing.T) (Store, string) {
	service := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		status := http.StatusForbidden
		if strings.Contains(r.Header.Get("Authorization"), "Credential=current/") {
			status = http.StatusNoContent
		}
		w.WriteHeader(status)
	}))
	t.Cleanup(service.Close)
	role := httptest.NewServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) {
		t.Error("the file was passed over for the machine's role")
	}))
	t.Cleanup(role.Close)

	for name := range strings.FieldsSeq("ACCESS_KEY ACCESS_KEY_ID SECRET_KEY SECRET_ACCESS_KEY PROFILE " +
		"WEB_IDENTITY_TOKEN_FILE CONTAINER_CREDENTIALS_RELATIVE_URI CONTAINER_AUTHORIZATION_TOKEN_FILE") {
		t.Setenv("AWS_"+name, "")
	}
	file := filepath.Join(t.TempDir(), "credentials")
	t.Setenv("AWS_CONTAINER_CREDENTIALS_FULL_URI", role.URL)
	t.Setenv("AWS_SHARED_CREDENTIALS_FILE", file)
	t.Setenv("AWS_CONFIG_FILE", file+".missing")
	t.Setenv("AWS_REGION", "us-east-1")
	b, err := newBucket("bucket", S3Options{Endpoint: service.URL, Timeout: time.Minute})
	testkit.NoError(t, err)
	return b, file
}

func profileWith(id string) string {
	return "[default]\naws_access_key_id = " + id + "\naws_secret_access_key = hunter2\n"
}

// An archiver needs no restart after a change of keys, because their file is read for each request.
func TestCredentialsAreReadAgain(t *testing.T) {
	b, file := bucketWithKeyFile(t)
	testkit.NoError(t, os.WriteFile(file, []byte(profileWith("revoked")), 0o600))
	if b.Remove(t.Context(), File{Name: "old"}) == nil {
		t.Fatal("the service has accepted a revoked key")
	}
	for form, content := range textfiletest.Forms(profileWith("current")) {
		testkit.NoError(t, os.WriteFile(file, content, 0o600))
		if err := b.Remove(t.Context(), File{Name: "old"}); err != nil {
			t.Errorf("%s: %v", form, err)
		}
	}
}

func TestBrokenCredentialsAreNamed(t *testing.T) {
	b, file := bucketWithKeyFile(t)
	for _, text := range []string{"[default]\naws_access_key_id = current\n", "[default]\nhunter2\n", "[\x00d\x00"} {
		testkit.NoError(t, os.WriteFile(file, []byte(text), 0o600))
		err := b.Remove(t.Context(), File{Name: "old"})
		if err == nil || !strings.Contains(err.Error(), file) || strings.Contains(err.Error(), "hunter2") {
			t.Errorf("%q: got %v, want an error with the path and without the secret", text, err)
		}
	}
}
