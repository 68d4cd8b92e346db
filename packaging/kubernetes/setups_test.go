//go:build kubernetes

package kubernetes

import (
	"io"
	"net/http"
	"os/exec"
	"regexp"
	"strings"
	"testing"
)

const (
	nodeIP   = "198.18.0.1"
	archiver = "deployment/" + service + "-backup" // with backup.follow

	backupToVolume = "backup.enabled=true,backup.persistentVolumeClaimName=backups"
	backupToS3     = "backup.enabled=true,backup.s3.url=s3://backups/sigrun,backup.s3.existingSecret=s3-keys," +
		"backup.s3.endpoint=http://" + nodeIP + ":8333"
)

func TestSetups(t *testing.T) {
	t.Parallel()
	for name, setup := range map[string]struct{ values, backup, reads string }{
		"cache":      {cache, backupToVolume, service},
		"single":     {single, backupToVolume, service},
		"replicated": {replicated, backupToVolume, service + "-read"},
		"group":      {group, backupToS3, service},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			r := install(t, currentChart, setup.values, setup.backup)
			r.kubectl("create", "--filename=testdata/backups.yaml")
			if setup.backup == backupToS3 {
				r.startS3()
			}
			r.checkAccess()
			r.checkMetrics()

			r.awaitReply("OK", r.address(service), "SET", "greeting", "original")
			r.runJob("backup", "Complete")
			r.awaitReply("OK", r.address(service), "SET", "greeting", "mistake")
			if log := r.runJob("restore", "Failed"); !strings.Contains(log, "--replace") {
				t.Errorf("a restore over existing data does not ask for --replace:\n%s", log)
			}
			r.awaitReply("mistake", r.address(setup.reads), "GET", "greeting")
			r.deploy(currentChart, setup.values, setup.backup, "backup.restore.extraArgs={--replace}")
			r.runJob("restore", "Complete")
			r.awaitReply("original", r.address(setup.reads), "GET", "greeting")
		})
	}
}

func TestRestoreIntoNewRelease(t *testing.T) {
	t.Parallel()
	r := install(t, currentChart, single, backupToVolume, "backup.schedule=* * * * *")
	r.awaitReply("OK", r.address(service), "SET", "greeting", "original")
	r.kubectl("create", "--filename=testdata/backups.yaml") // no backup can start before its claim exists
	r.awaitTrue("a scheduled backup has succeeded", func() bool {
		return r.get("cronjob/"+service+"-backup", ".status.lastSuccessfulTime") != ""
	})
	r.run(r.command("helm", "uninstall", "cache"))
	r.delete("pvc", "data-"+pod(0))

	r.deploy(currentChart, group, backupToVolume)
	r.awaitReady()
	r.awaitServiceName()
	r.runJob("restore", "Complete")
	r.awaitReply("original", r.address(service), "GET", "greeting")
}

func TestRestoreOlderBackupOfAnotherName(t *testing.T) {
	t.Parallel()
	const name = "--name=shop/cache-sigrun"
	r := install(t, currentChart, single, backupToVolume, "backup.extraArgs={"+name+"}")
	r.kubectl("create", "--filename=testdata/backups.yaml")
	r.awaitReply("OK", r.address(service), "SET", "greeting", "original")
	log := r.runJob("backup", "Complete")
	id := regexp.MustCompile(`Backed up .* of shop/cache-sigrun .* as (\S+)`).FindStringSubmatch(log)
	if id == nil {
		t.Fatalf("the backup job does not log the backup's name and ID:\n%s", log)
	}
	r.awaitReply("OK", r.address(service), "SET", "greeting", "mistake")
	r.runJob("backup", "Complete")

	r.deploy(currentChart, single, backupToVolume, "backup.restore.extraArgs={--replace}")
	r.runJob("restore", "Failed") // the release has no backup under its own name
	r.deploy(currentChart, single, backupToVolume, "backup.restore.extraArgs={--replace,"+name+",--id="+id[1]+"}")
	r.runJob("restore", "Complete")
	r.awaitReply("original", r.address(service), "GET", "greeting")
}

func TestRestoreLatestFromEncryptedArchive(t *testing.T) {
	t.Parallel()
	r := install(t, currentChart, single)
	r.kubectl("create", "--filename=testdata/backups.yaml")
	identity := r.run(exec.Command("age-keygen"))
	recipient := regexp.MustCompile(`age1\w+`).FindString(identity)
	r.deploy(currentChart, single, backupToVolume, "backup.follow=true", "backup.recipients={"+recipient+"}")
	r.await("Backed up", func() string { return r.tryKubectl("logs", archiver) })
	r.awaitReply("OK", r.address(service), "SET", "greeting", "only in a segment")
	r.await("greeting", func() string {
		log := r.command("kubectl", "exec", "-i", archiver, "--",
			"sigrun", "backup", "log", "/data", "--identity=/dev/stdin")
		log.Stdin = strings.NewReader(identity)
		out, _ := log.CombinedOutput() // fails until the archive has a segment
		return string(out)
	})
	r.run(r.command("helm", "uninstall", "cache", "--cascade=foreground", "--wait"))
	r.delete("pvc", "data-"+pod(0))

	r.deploy(currentChart, single, backupToVolume)
	r.awaitReady()
	r.awaitServiceName()
	if log := r.runJob("restore", "Failed"); !strings.Contains(log, "--identity") {
		t.Errorf("a restore without the key does not ask for one:\n%s", log)
	}
	r.kubectl("create", "secret", "generic", "age", "--from-literal=identity="+identity)
	r.deploy(currentChart, single, backupToVolume, "backup.restore.identitySecret=age")
	r.runJob("restore", "Complete")
	r.awaitReply("only in a segment", r.address(service), "GET", "greeting")
}

// awaitServiceName follows a reinstallation. The service has a new IP address, and DNS may still return the old one.
func (r *release) awaitServiceName() {
	r.await("PONG", func() string { return r.cli("-h", service, "-t", "2", "PING") })
}

// checkAccess checks that a client needs both TLS and the password.
func (r *release) checkAccess() {
	r.await("PONG", func() string { return r.cli("PING") })
	r.await("NOAUTH", func() string {
		return r.tryKubectl("exec", pod(0), "--", "sigrun", "cli",
			"--tls", "--sni", service, "--cacert", "/secrets/tls/ca.crt", "PING")
	})
	if strings.Contains(r.tryKubectl("exec", pod(0), "--", "sigrun", "cli", "-a", password, "PING"), "PONG") {
		r.Error("the server accepts a client without TLS")
	}
}

func (r *release) checkMetrics() {
	ips := []string{r.get("service/"+service+"-metrics", ".spec.clusterIP")}
	for _, pod := range r.pods() {
		ips = append(ips, r.podIP(pod))
	}
	for _, ip := range ips {
		r.await("\nredis_up 1", func() string { return fetch("http://" + ip + ":9121/metrics") })
	}
}

// startS3 runs SeaweedFS on the node, with the bucket "backups". Its ports are fixed, so only one test can use it.
func (r *release) startS3() {
	r.start(exec.Command("weed", "-logtostderr", "server", "-dir="+r.TempDir(), "-ip="+nodeIP, "-master.peers=none",
		"-master.telemetry=false", "-master.volumeSizeLimitMB=100", "-volume.max=50", "-volume.minFreeSpace=0",
		"-s3", "-s3.config=testdata/s3-users.json"))
	r.await("AccessDenied", func() string { return fetch("http://" + nodeIP + ":8333/backups") })
	shell := exec.Command("weed", "-logtostderr", "shell", "-master="+nodeIP+":9333")
	shell.Stdin = strings.NewReader("s3.bucket.create -name backups\n")
	r.run(shell)
}

// fetch returns the body at a URL, or the error message.
func fetch(url string) string {
	response, err := (&http.Client{Timeout: timeout}).Get(url)
	if err != nil {
		return err.Error()
	}
	defer response.Body.Close()
	body, _ := io.ReadAll(response.Body) // the caller tries again
	return string(body)
}
