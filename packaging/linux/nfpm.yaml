# The Debian and RPM packages; system.go sets the variables. Every file has its mode here, so that
# the umask of the checkout does not matter.
name: sigrun
version: ${VERSION}
arch: ${ARCH}
section: database
maintainer: ${MAINTAINER}
license: BSD-3-Clause
description: |
  ${SUMMARY}
  Sigrun replaces Valkey and Redis with the same protocol, commands, config
  files and data files. This package has the server, Sentinel and the tools.

contents:
  - {src: "${BUILD}/sigrun", dst: /usr/bin/sigrun, expand: true, file_info: &program {mode: 0755}}
  - {src: "${BUILD}/LICENSES", dst: /usr/share/doc/sigrun/copyright, expand: true, packager: rpm, file_info: &public {mode: 0644}}
  - {src: "${BUILD}/copyright", dst: /usr/share/doc/sigrun/, expand: true, packager: deb, file_info: *public}
  - {src: "${BUILD}/changelog.gz", dst: /usr/share/doc/sigrun/, expand: true, packager: deb, file_info: *public}
  - {src: "${BUILD}/NEWS.gz", dst: /usr/share/doc/sigrun/, expand: true, file_info: *public}
  - {src: "${BUILD}/*.1.gz", dst: /usr/share/man/man1/, expand: true, file_info: *public}
  - {src: "${BUILD}/*.8.gz", dst: /usr/share/man/man8/, expand: true, file_info: *public}
  - {src: "${BUILD}/sigrun.bash", dst: /usr/share/bash-completion/completions/sigrun, expand: true, file_info: *public}
  - {src: "${BUILD}/_sigrun", dst: /usr/share/zsh/vendor-completions/, expand: true, packager: deb, file_info: *public}
  - {src: "${BUILD}/_sigrun", dst: /usr/share/zsh/site-functions/, expand: true, packager: rpm, file_info: *public}
  - {src: "${BUILD}/sigrun.fish", dst: /usr/share/fish/vendor_completions.d/, expand: true, file_info: *public}
  - {src: linux/deb/lintian-overrides, dst: /usr/share/lintian/overrides/sigrun, packager: deb, file_info: *public}
  - {src: linux/quorum.conf, dst: /usr/share/sigrun/, file_info: *public}
  - {src: helm/sigrun/monitoring/alerts.yaml, dst: /usr/share/sigrun/, file_info: *public}
  - {src: helm/sigrun/monitoring/dashboard.json, dst: /usr/share/sigrun/, file_info: *public}
  - {src: linux/sigrun-takeover, dst: /usr/sbin/sigrun-takeover, file_info: *program}
  - {src: linux/alternatives, dst: /usr/libexec/sigrun/alternatives, file_info: *program}

  - {src: linux/sigrun-server.service, dst: /usr/lib/systemd/system/, file_info: *public}
  - {src: linux/sigrun-sentinel.service, dst: /usr/lib/systemd/system/, file_info: *public}
  - {src: linux/10-sandbox.conf, dst: /usr/lib/systemd/system/sigrun-server.service.d/, file_info: *public}
  - {src: linux/10-sandbox.conf, dst: /usr/lib/systemd/system/sigrun-sentinel.service.d/, file_info: *public}
  - {src: linux/logrotate, dst: /etc/logrotate.d/sigrun, type: config|noreplace, file_info: *public}

  # CONFIG REWRITE and Sentinel replace their files, so the service owns the folder.
  - {dst: /etc/sigrun, type: dir, file_info: &folder {owner: sigrun, group: sigrun, mode: 0750}}
  - {src: linux/sigrun.conf, dst: /etc/sigrun/, type: config|noreplace, file_info: &private {owner: sigrun, group: sigrun, mode: 0640}}
  - {src: linux/sentinel.conf, dst: /etc/sigrun/, type: config|noreplace, file_info: *private}
  - {dst: /var/lib/sigrun, type: dir, file_info: *folder}
  - {dst: /var/log/sigrun, type: dir, file_info: {owner: sigrun, group: adm, mode: 02750}}

  # The options of the backups may hold credentials, and only systemd has to read them.
  - {src: linux/backup.env, dst: /etc/default/sigrun-backup, type: config|noreplace, file_info: {mode: 0600}}
  - {src: linux/sigrun-backup.service, dst: /usr/lib/systemd/system/, file_info: *public}
  - {src: linux/sigrun-backup.timer, dst: /usr/lib/systemd/system/, file_info: *public}
  - {src: linux/10-sandbox.conf, dst: /usr/lib/systemd/system/sigrun-backup.service.d/, file_info: *public}
  - {src: linux/sigrun-archive.service, dst: /usr/lib/systemd/system/, file_info: *public}
  - {src: linux/10-sandbox.conf, dst: /usr/lib/systemd/system/sigrun-archive.service.d/, file_info: *public}
  - {dst: /var/backups/sigrun, type: dir, packager: rpm, file_info: *folder} # on Debian, postinst creates it

  # RPM removes only the folders that are listed.
  - {dst: /usr/share/doc/sigrun, type: dir, file_info: *program}
  - {dst: /usr/share/sigrun, type: dir, file_info: *program}
  - {dst: /usr/libexec/sigrun, type: dir, file_info: *program}
  - {dst: /usr/lib/systemd/system/sigrun-server.service.d, type: dir, file_info: *program}
  - {dst: /usr/lib/systemd/system/sigrun-sentinel.service.d, type: dir, file_info: *program}
  - {dst: /usr/lib/systemd/system/sigrun-backup.service.d, type: dir, file_info: *program}
  - {dst: /usr/lib/systemd/system/sigrun-archive.service.d, type: dir, file_info: *program}

recommends: [logrotate]
deb:
  predepends: [passwd]
  triggers: # take the names when their packages go
    interest_noawait: [/usr/bin/valkey-cli, /usr/bin/redis-cli]
rpm:
  buildhost: localhost

overrides:
  deb:
    scripts: {preinstall: linux/add-user, postinstall: linux/deb/postinst, preremove: linux/deb/prerm, postremove: linux/deb/postrm}
  rpm:
    depends: [/usr/sbin/useradd, /usr/sbin/update-alternatives, tar]
    scripts: {preinstall: linux/add-user, postinstall: linux/rpm/post, preremove: linux/rpm/preun, postremove: linux/rpm/postun}
