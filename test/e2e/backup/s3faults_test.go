package backup

import (
	"net/http"
	"net/http/httptest"
	"os"
	"slices"
	"strings"
	"testing"

	"sigrun/internal/testkit/s3test"
	"sigrun/test/harness"
)

// useFakeS3 starts a service that can be made to fail, and makes that the tool's store.
func (t *tool) useFakeS3(o s3test.Options) *s3test.Server {
	service := s3test.Start(t, o)
	t.store, t.env = "s3://"+s3test.Bucket+"/db", service.Env()
	return service
}

// addBackup takes a backup, and returns its ID.
func (t *tool) addBackup(source *harness.Node, args ...string) string {
	t.Helper()
	_, rest, _ := strings.Cut(t.backup(source.Addr, args...).ends(0, "Backed up"), t.store+" as ")
	return strings.Fields(rest)[0]
}

// refusals has the ways to make the objects unreadable whose keys contain part, by a word of their message.
var refusals = map[string]func(service *s3test.Server, part string){
	"Glacier":      func(service *s3test.Server, part string) { service.Archive(part, true) },
	"AccessDenied": func(service *s3test.Server, part string) { service.Inject("GetObject", part, s3test.Deny) },
}

func TestUnreadableBackupInS3(test *testing.T) {
	for cause, refuse := range refusals {
		test.Run(cause, func(test *testing.T) {
			t := newTool(test)
			service, source := t.useFakeS3(s3test.Options{}), fill(timestamped.Start(t), classicData)
			old := t.addBackup(source)
			refuse(service, old)
			t.run("backup", "list", t.store).ends(0, cause)

			// An ID has only seconds, so an unreadable backup of the same second might be the newest.
			var newest string
			second := func(id string) string { return id[:strings.Index(id, "-")] }
			harness.Await(t, "a backup in a later second", func() bool {
				newest = t.addBackup(source, "--keep", "1")
				return second(newest) > second(old)
			})
			t.wantListed("complete", 1)
			if len(service.Stored(old)) != 2 {
				t.Fatalf("--keep has left only %v", service.Stored(old))
			}
			t.wantEqual(source, t.restored())
			t.restore("--id", old, "--dir", t.TempDir()).ends(1, cause)

			newest = t.addBackup(source)
			refuse(service, newest)
			t.restore("--dir", t.TempDir()).ends(1, newest+" is not readable")

			t.follow(source.Addr)
			source.Run("SET later 1")
			t.awaitArchived("later")
		})
	}
}

// By default, a lifecycle rule leaves small objects such as a manifest where they are.
func TestKeepDoesNotCountASnapshotInGlacier(test *testing.T) {
	t := newTool(test)
	service, source := t.useFakeS3(s3test.Options{}), fill(harness.Sigrun.Start(t), classicData)
	good, cold := t.addBackup(source), t.addBackup(source)
	service.Archive(cold+"/shard", true)
	t.run("backup", "list", t.store).ends(0, "Glacier")
	t.restore("--dir", t.TempDir()).ends(1, "Glacier")
	t.backup(source.Addr, "--keep", "2").ends(0, cold+" does not count toward --keep")
	if len(service.Stored(good)) != 2 || len(service.Stored(cold)) != 2 {
		t.Errorf("--keep has left only %v", service.Stored(""))
	}
}

func TestBackupOutlastsTroubleInS3(test *testing.T) {
	t := newTool(test)
	service := t.useFakeS3(s3test.Options{Region: "eu-central-1", Redirects: true})
	source := harness.Sigrun.Start(t)
	addNoise(source, 1)
	trouble := slices.Concat(slices.Repeat([]s3test.Fault{s3test.SlowDown}, 6),
		[]s3test.Fault{s3test.Break(300_000), s3test.Refuse(http.StatusInternalServerError, "InternalError")})
	end := service.Inject("GetObject", "shard", s3test.InTurn(trouble...))
	t.addBackup(source)
	end()
	service.Inject("GetObject", "shard", s3test.Break(300_000))
	t.wantEqual(source, t.restored())
}

func TestInterruptWhileS3Throttles(test *testing.T) {
	t := newTool(test)
	service, source := t.useFakeS3(s3test.Options{}), harness.Sigrun.Start(t)
	service.Inject("GetObject", "shard", s3test.SlowDown)
	service.Inject("GetObject", "manifest", s3test.InTurn(s3test.SlowDown,
		func(http.ResponseWriter, *http.Request, func() *httptest.ResponseRecorder) {
			t.Error("the cleaning up has begun to wait anew")
		}))
	p := t.backup(source.Addr, "--timeout", "1h")
	harness.Await(t, "a second attempt", func() bool { return service.Count("GetObject") > 1 })
	p.Signal(os.Interrupt)
	p.ends(1, "")
}

func TestKeepInAVersionedBucket(test *testing.T) {
	const advice = "lifecycle rule"
	for name, obstruct := range map[string]func(*s3test.Server){
		"allowed":         nil,
		"Object Lock":     func(service *s3test.Server) { service.Lock("") },
		"listing denied":  func(service *s3test.Server) { service.Inject("ListObjectVersions", "", s3test.Deny) },
		"deletion denied": func(service *s3test.Server) { service.Inject("DeleteObjectVersion", "", s3test.Deny) },
	} {
		test.Run(name, func(test *testing.T) {
			t := newTool(test)
			service, source := t.useFakeS3(s3test.Options{Versioned: true}), harness.Sigrun.Start(t)
			old := t.addBackup(source)
			var versions, warnings int
			if obstruct != nil {
				obstruct(service)
				versions, warnings = 4, 1 // two files, each under a delete marker
			}
			out := t.backup(source.Addr, "--keep", "1").ends(0, old)
			if len(service.Stored(old)) != versions || strings.Count(out, advice) != warnings {
				t.Errorf("the bucket has %v after:\n%s", service.Stored(old), out)
			}
			t.wantListed("complete", 1)
		})
	}
}

func TestThawedBackupIsNotTheNewest(test *testing.T) {
	t := newTool(test)
	service, source := t.useFakeS3(s3test.Options{}), harness.Sigrun.Start(t)
	t.addBackup(source)
	t.addBackup(source)
	service.Archive("", true)
	source.Run("SET later 1")
	t.addBackup(source)
	service.Archive("", false)
	t.wantEqual(source, t.restored())
}

func TestKeepLeavesAnOldSnapshotInGlacier(test *testing.T) {
	t := newTool(test)
	service, source := t.useFakeS3(s3test.Options{}), harness.Sigrun.Start(t)
	cold := t.addBackup(source)
	service.Archive(cold+"/shard", true)
	t.addBackup(source, "--keep", "1")
	if len(service.Stored(cold)) != 2 {
		t.Errorf("--keep has left only %v", service.Stored(""))
	}
}

func TestNoPlainBackupFollowsEncryptedOnesInGlacier(test *testing.T) {
	t := newTool(test)
	service, source := t.useFakeS3(s3test.Options{}), harness.Sigrun.Start(t)
	key, _ := t.newKey()
	t.addBackup(source, "--recipient", key.Recipient().String())
	service.Archive("", true)
	t.backup(source.Addr).ends(1, "pass --recipient")
}
