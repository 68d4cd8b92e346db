package test

import (
	"slices"
	"strings"
	"testing"
)

func TestChartBacksUp(t *testing.T) {
	const toVolume = "--set=backup.enabled=true,backup.persistentVolumeClaimName=backups"
	for _, values := range []string{"testdata/replicated.yaml", "testdata/existing.yaml"} {
		net, sources := newNetwork(t), existingSecrets(t)
		pods := podsOf(t, sources, "-f", values, toVolume)
		pods["cache-sigrun"].start(t, net, "127.0.0.1", sources)

		job := pods["cache-sigrun-backup"]
		c := job.create(t, net, "127.0.0.2", sources)
		c.write("/etc/hosts", "127.0.0.1 cache-sigrun\n")
		output(t, c.command(slices.Concat(c.Entrypoint, job.Containers[0].Args)...))
		c.await("is good", "sigrun", "backup", "verify", "/data", "--name", "default/cache-sigrun")
	}
}

func TestChartFollows(t *testing.T) {
	const values = "--set=backup.enabled=true,backup.follow=true,backup.persistentVolumeClaimName=backups," +
		"backup.extraArgs={--segment-time=100ms}"
	net, sources := newNetwork(t), existingSecrets(t)
	pods := podsOf(t, sources, "-f", "testdata/replicated.yaml", values)
	pods["cache-sigrun"].start(t, net, "127.0.0.1", sources)

	archiver := pods["cache-sigrun-backup"]
	c := archiver.create(t, net, "127.0.0.2", sources)
	c.write("/etc/hosts", "127.0.0.1 cache-sigrun\n")
	c.start(archiver.Containers[0].Args...)
	c.await("replays its segments", "sigrun", "backup", "verify", "/data")
}

func TestChartsArchiverIsValid(t *testing.T) {
	t.Parallel()
	const values = "--set=backup.enabled=true,backup.follow=true,backup.s3.url=s3://bucket"
	manifests := output(t, render("-f", quorumValues, values))
	output(t, validation(t, manifests))
	wantCounts(t, manifests, map[string]int{
		"kind: Deployment": 1, "kind: CronJob": 1, "- --follow": 1, "repl-timestamps yes": 1,
		`"app.kubernetes.io/component":"backup"`: 2,
	})
	wantCounts(t, output(t, render()), map[string]int{"repl-timestamps": 0})
}

func TestOnlyTheRestoreGetsThePrivateKey(t *testing.T) {
	t.Parallel()
	const values = "--set=backup.enabled=true,backup.s3.url=s3://bucket,backup.recipients={age1public}," +
		"backup.restore.identitySecret=private"
	manifests := output(t, render(values))
	output(t, validation(t, manifests))
	wantCounts(t, manifests, map[string]int{
		"--recipient=age1public": 1, "--identity=/secrets/age/identity": 1, "secretName: private": 1,
	})
}

func TestChartsBackupIsValid(t *testing.T) {
	t.Parallel()
	const enabled = "--set=backup.enabled=true"
	const toS3 = "--set=backup.s3.url=s3://bucket,backup.s3.endpoint=http://s3:8333,backup.s3.existingSecret=keys"
	const only = "--show-only=templates/backup.yaml"
	output(t, validation(t, output(t, render(only, enabled, toS3, "-f", "testdata/replicated.yaml"))+"\n"+
		output(t, render(only, enabled, "--set=backup.persistentVolumeClaimName=backups"))))
	if out, _ := render(enabled).CombinedOutput(); !strings.Contains(string(out), "either s3.url or") {
		t.Errorf("want a backup without a store to be refused, got:\n%s", out)
	}
}
