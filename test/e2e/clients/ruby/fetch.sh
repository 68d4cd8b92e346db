#!/bin/sh
# Puts the packages of packages.txt, and what they need and this machine lacks, into
# the folder in which it is run. They are Debian's, since that takes no registry of
# Ruby's; nothing is installed and no rights are needed. Their versions are those of
# the machine's release.
set -eu
command -v apt-get >/dev/null || { echo "Ruby's packages come from Debian's apt-get, which is not here" >&2; exit 1; }
mkdir -p apt/lists/partial apt/archives/partial
apt="apt-get -qq -o Dir::State::Lists=$PWD/apt/lists -o Dir::Cache=$PWD/apt -o Debug::NoLocking=1"
$apt update
$apt install --download-only --no-install-recommends --yes $(cat packages.txt)
for package in apt/archives/*.deb; do
	[ -f "$package" ] && dpkg --extract "$package" .
done
rm -r apt
