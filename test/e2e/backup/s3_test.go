package backup

import (
	"os"
	"path"
	"path/filepath"
	"strings"
	"testing"

	"github.com/minio/minio-go/v7"
	"github.com/minio/minio-go/v7/pkg/credentials"

	"sigrun/internal/testkit"
	"sigrun/test/harness"
)

const (
	bucket  = "bucket"
	s3Users = `{"identities": [{"name": "test", "actions": ["Admin", "Read", "Write", "List"],
		"credentials": [{"accessKey": "id", "secretKey": "` + secret + `"}]}]}`
)

// useS3 starts SeaweedFS, and makes that the tool's store. The bucket has a foreign object.
func (t *tool) useS3() *minio.Core {
	program, dir := testkit.SeaweedFS(t), t.TempDir()
	users := filepath.Join(dir, "users.json")
	testkit.NoError(t, os.WriteFile(users, []byte(s3Users), 0o600))
	port := harness.FreePort(t)
	args := []string{
		"-logtostderr", "server", "-dir", dir, "-ip", harness.Host, "-ip.bind", harness.Host, "-master.peers=none",
		"-master.telemetry=false", "-master.volumeSizeLimitMB=100", "-volume.max=50", "-volume.minFreeSpace=0",
		"-s3", "-s3.config", users, "-s3.port", port, "-s3.port.grpc", harness.FreePort(t), "-s3.port.iceberg=0",
	}
	for _, part := range []string{"-master", "-volume", "-filer"} {
		args = append(args, part+".port", harness.FreePort(t), part+".port.grpc", harness.FreePort(t))
	}
	service := t.spawn(program, args...)
	t.Cleanup(func() {
		if t.Failed() {
			t.Log(service.Output())
		}
	})

	addr := harness.Host + ":" + port
	api, err := minio.NewCore(addr, &minio.Options{Creds: credentials.NewStaticV4("id", secret, ""), MaxRetries: 1})
	testkit.NoError(t, err)
	harness.Await(t, "SeaweedFS", func() bool {
		_ = api.MakeBucket(t.Context(), bucket, minio.MakeBucketOptions{}) // the write tells
		_, err := api.Client.PutObject(t.Context(), bucket, "db/notes", strings.NewReader("x"), 1,
			minio.PutObjectOptions{})
		return err == nil
	})
	t.store = "s3://" + bucket + "/db"
	t.env = []string{"AWS_ENDPOINT_URL_S3=http://" + addr, "AWS_ACCESS_KEY_ID=id", "AWS_SECRET_ACCESS_KEY=" + secret}
	return api
}

func TestS3(test *testing.T) {
	t := newTool(test)
	api := t.useS3()
	n := fill(harness.Sigrun.Start(t), classicData)
	options := []string{"--name", "main", "--keep", "1"}
	t.backup(n.Addr, options...).ends(0, "6 keys")
	addNoise(n, 20) // more than one part

	interrupt := func(signal os.Signal, status int) {
		gate := newGate(t, api.EndpointURL().Host, "partNumber=1")
		defer gate.open()
		p := t.backup(n.Addr, append(options, "--s3-endpoint", "http://"+gate.Addr)...)
		gate.await()
		t.wantListed("unfinished", 1)
		p.Signal(signal)
		p.ends(status, "")
	}
	interrupt(os.Interrupt, 1)
	t.wantListed("unfinished", 0)
	interrupt(os.Kill, -1)

	// SeaweedFS does not say when an upload began, so the ID alone makes this one old.
	const abandoned = "20200101T000000Z-00000000"
	_, err := api.NewMultipartUpload(t.Context(), bucket, "db/"+abandoned+"/shard-1.rdb.zst", minio.PutObjectOptions{})
	testkit.NoError(t, err)
	t.backup(n.Addr, options...).ends(0, "Removed "+abandoned)
	t.wantListed("unfinished", 1)
	t.wantListed("complete", 1)
	t.wantEqual(n, t.restored())
	_, err = api.StatObject(t.Context(), bucket, "db/notes", minio.StatObjectOptions{})
	testkit.NoError(t, err)

	t.wantVersionsRemoved(api)

	t.run("backup", "list", "s3://missing").ends(1, "does not exist")
	t.env = append(t.env, "AWS_SECRET_ACCESS_KEY=wrong-"+secret)
	t.backup(n.Addr).ends(1, "signature")
}

// wantVersionsRemoved turns on versioning, and checks that --keep leaves nothing of an old backup.
func (t *tool) wantVersionsRemoved(api *minio.Core) {
	source := harness.Sigrun.Start(t)
	testkit.NoError(t, api.EnableVersioning(t.Context(), bucket))
	old, kept := t.addBackup(source), t.addBackup(source, "--keep", "1")
	versions := map[string]int{} // by folder
	query := minio.ListObjectsOptions{Prefix: "db/", Recursive: true, WithVersions: true}
	for o := range api.ListObjectsIter(t.Context(), bucket, query) {
		testkit.NoError(t, o.Err)
		versions[path.Base(path.Dir(o.Key))]++
	}
	if versions[old] != 0 || versions[kept] != 2 {
		t.Errorf("got the versions %v, want none of %s", versions, old)
	}
}
