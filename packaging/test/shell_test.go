package test

import "testing"

// startScript uses the programs and functions that the start scripts of other charts need.
const startScript = `
for library in os log file validations; do . /opt/bitnami/scripts/lib$library.sh; done
test "$(info text; debug text)" = ""
is_boolean_yes TRUE
if is_boolean_yes "" || retry_while "eval echo >>tries; false" 3 0; then exit 1; fi
test "$(wc -l <tries)" = 3
test "$(hostname | openssl sha256 | awk '{print $2}')" = "$(hostname | sha256sum | cut -c -64)"
getent hosts peer | grep 127.0.0.9

echo 'dir nowhere' >server.conf
replace_in_file server.conf '^dir\s.+' 'dir /data'`

func TestImageWithAShell(t *testing.T) {
	t.Parallel()
	output(t, release("shell", "-shell"))
	c := containerOf(t, newNetwork(t), "shell/*-shell.oci.tar")
	c.User = "1001:1001" // charts choose their own
	c.write("/etc/hosts", "127.0.0.9 peer\n")
	output(t, c.command("/bin/bash", "-exc", startScript))
	c.start("sh", "-c", "exec valkey-server server.conf")
	c.await("PONG", "/bin/sh", "-c", "timeout 60 valkey-cli ping | head -n 1")

	shell(t, `root=`+c.root+`; for record in $root/var/lib/dpkg/status.d/*; do
		grep "pkg:deb/debian/${record##*/}@" shell/*-shell.cdx.json
		test -s "$root/usr/share/doc/${record##*/}/copyright"
	done; test -s $root/usr/share/common-licenses/GPL-3`)
}
