package store

import (
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"sync/atomic"
	"testing"

	"sigrun/internal/base/textfile/textfiletest"
	"sigrun/internal/testkit"
	"sigrun/internal/testkit/s3test"
)

// keyRig is a rig without keys in its variables. All services that hand out keys are one stand-in on the loopback.
type keyRig struct {
	*rig
	file     string // for keys; does not exist yet
	provider string // the stand-in's URL
	status   atomic.Int64
	asked    atomic.Int64
}

func newKeyRig(t *testing.T) *keyRig {
	r := &keyRig{rig: newRig(t, s3test.Options{}), file: filepath.Join(t.TempDir(), "credentials")}
	r.status.Store(http.StatusOK)
	provider := httptest.NewServer(http.HandlerFunc(r.provide))
	t.Cleanup(provider.Close)
	r.provider = provider.URL
	r.setenv("AWS_ACCESS_KEY_ID=", "AWS_SECRET_ACCESS_KEY=", "AWS_SHARED_CREDENTIALS_FILE="+r.file,
		"AWS_CONFIG_FILE="+r.file+".missing", "AWS_EC2_METADATA_SERVICE_ENDPOINT="+r.provider+"/",
		"AWS_ENDPOINT_URL_STS="+r.provider+"/sts")
	r.connect(patient)
	return r
}

// provide hands out the key "role", which has expired by the next request.
func (r *keyRig) provide(w http.ResponseWriter, request *http.Request) {
	r.asked.Add(1)
	status := int(r.status.Load())
	w.WriteHeader(status)
	switch isSTS := request.URL.Path == "/sts"; {
	case isSTS && status != http.StatusOK:
		fmt.Fprintf(w, `<Error><Code>Failed</Code><Message>%s</Message></Error>`, http.StatusText(status))
	case isSTS:
		io.WriteString(w, `<AssumeRoleWithWebIdentityResponse xmlns="https://sts.amazonaws.com/doc/2011-06-15/">
			<AssumeRoleWithWebIdentityResult><Credentials><AccessKeyId>role</AccessKeyId>
			<SecretAccessKey>hunter2</SecretAccessKey></Credentials></AssumeRoleWithWebIdentityResult>
			</AssumeRoleWithWebIdentityResponse>`)
	case strings.HasSuffix(request.URL.Path, "/token"), strings.HasSuffix(request.URL.Path, "/security-credentials/"):
		io.WriteString(w, "word")
	default:
		io.WriteString(w, `{"Code": "Success", "AccessKeyId": "role", "SecretAccessKey": "hunter2"}`)
	}
}

func (r *keyRig) save(content string) {
	testkit.NoError(r, os.WriteFile(r.file, []byte(content), 0o600))
}

func (r *keyRig) wantSigner(id string) {
	r.Helper()
	if err := r.write("a/file", nil); err != nil || r.Signer() != id {
		r.Fatalf("got the key %q and %v, want %q", r.Signer(), err, id)
	}
}

func (r *keyRig) wantFailure(text string) {
	r.Helper()
	r.wantError(r.write("a/file", nil), text)
	if r.Count("PutObject") > 0 {
		r.Fatal("a request was sent all the same")
	}
}

func (r *keyRig) wantNoRole() {
	r.Helper()
	if r.asked.Load() > 0 {
		r.Error("the user's choice was passed over for the machine's role")
	}
}

func profileWith(id string) string {
	return "[default]\naws_access_key_id = " + id + "\naws_secret_access_key = hunter2\n"
}

// An archiver needs no restart after a change of keys, because their file is read for each request.
func TestCredentialsAreReadAgain(t *testing.T) {
	r := newKeyRig(t)
	r.save(profileWith("revoked"))
	r.wantSigner("revoked")
	for _, content := range textfiletest.Forms(profileWith("current")) {
		r.save(string(content))
		r.wantSigner("current")
	}
	r.wantNoRole()
}

func TestBrokenCredentialsAreNamed(t *testing.T) {
	r := newKeyRig(t)
	for _, text := range []string{"[default]\naws_access_key_id = current\n", "[default]\nhunter2\n", "[\x00d\x00"} {
		r.save(text)
		r.wantFailure(r.file)
	}
	r.wantNoRole()
}

func skipOnWindows(t *testing.T) {
	if runtime.GOOS == "windows" {
		t.Skip("it needs ls and echo")
	}
}

func TestFailedProfileIsNamed(t *testing.T) {
	skipOnWindows(t)
	for _, c := range []struct{ variable, content, text string }{
		{"AWS_PROFILE=typo", profileWith("other"), "no profile typo"},
		{"AWS_PROFILE=", "[default]\ncredential_process = ls /no-such-vault\n", "no-such-vault"},
		{"AWS_PROFILE=", "[default]\nsso_role_name = admin\n", "sso_account_id"},
		{"AWS_PROFILE=", "[default]\nrole_arn = admin\n", "role_arn"},
		{"AWS_SECRET_ACCESS_KEY=hunter2", "", "AWS_ACCESS_KEY_ID"},
	} {
		t.Run(c.text, func(t *testing.T) {
			r := newKeyRig(t)
			r.setenv(c.variable, "AWS_CONTAINER_CREDENTIALS_FULL_URI="+r.provider)
			r.save(c.content)
			r.wantFailure(c.text)
			r.wantNoRole()
		})
	}
}

func TestCredentialProcess(t *testing.T) {
	skipOnWindows(t)
	r := newKeyRig(t)
	r.save("[default]\ncredential_process = " + `echo {"Version":1,"AccessKeyId":"vault","SecretAccessKey":"hunter2"}`)
	r.wantSigner("vault")
}

func TestRoles(t *testing.T) {
	for name, variable := range map[string]func(*keyRig) string{
		"web identity":      func(r *keyRig) string { return "AWS_WEB_IDENTITY_TOKEN_FILE=" + r.file },
		"container":         func(r *keyRig) string { return "AWS_CONTAINER_CREDENTIALS_FULL_URI=" + r.provider },
		"instance metadata": func(*keyRig) string { return "AWS_PROFILE=plain" },
	} {
		t.Run(name, func(t *testing.T) {
			r := newKeyRig(t)
			r.save("[profile plain]\nregion = us-east-1\n")
			r.setenv(variable(r))
			r.status.Store(http.StatusForbidden)
			r.wantFailure(name)
			r.wantFailure("Forbidden")
			r.status.Store(http.StatusOK)
			r.wantSigner("role")

			// A failure to renew the keys must not end a backup.
			r.status.Store(http.StatusServiceUnavailable)
			asked, result := r.asked.Load(), make(chan error)
			go func() { result <- r.write("a/file", nil) }()
			testkit.Eventually(t, "a second attempt", func() bool { return r.asked.Load() > asked+1 })
			r.status.Store(http.StatusOK)
			testkit.NoError(t, <-result)
		})
	}
}

func TestPublicBucket(t *testing.T) {
	r := newKeyRig(t)
	t.Setenv("AWS_EC2_METADATA_DISABLED", "true")
	r.wantSigner("")
	r.wantNoRole()
}
