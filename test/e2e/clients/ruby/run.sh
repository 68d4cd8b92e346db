#!/bin/sh
# Runs ruby with the packages that fetch.sh has put into a folder: run.sh FOLDER ARG...
set -eu
usr=$1/usr
shift
libraries=$(echo "$usr"/lib/*-linux-gnu)
for folder in "$usr/lib/ruby/vendor_ruby" "$usr"/lib/ruby/[0-9]* "$libraries"/ruby/[0-9]* "$libraries"/ruby/vendor_ruby/[0-9]*; do
	RUBYLIB=${RUBYLIB:+$RUBYLIB:}$folder
done
export RUBYLIB PATH="$usr/bin:$PATH" LD_LIBRARY_PATH="$libraries" GEM_PATH="$usr/share/rubygems-integration/all"
exec ruby "$@"
