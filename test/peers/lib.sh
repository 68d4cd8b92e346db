# What the scripts that download real servers and tools share. They source it from the project's root.
#
# Every download is pinned in a folder named pins. Change a pin together with docs/internals/dependencies.md.
#
#   NAME.pip     requirements with the hash of every file, from `uv pip compile --generate-hashes --universal`
#   NAME.conda   the package from conda-forge on the first line, then "PLATFORM NAME VERSION SHA256" for it and for
#                each of its dependencies, from `micromamba create --dry-run --json`. On a platform that has no such
#                lines, the version alone pins the package.
#   NAME.apt     packages of Debian 12 with their upstream versions. Security updates replace the files, so there are
#                no hashes; apt checks the files against Debian's signed index.

has_pip() { python3 -c 'import pip, sys; sys.exit(sys.version_info < (3, 11))' 2>/dev/null; }

find_conda() { command -v micromamba || command -v mamba || command -v conda; }

conda_platform() {
	case $(uname -sm) in
	"Linux x86_64") echo linux-64 ;;
	"Linux aarch64") echo linux-aarch64 ;;
	"Darwin arm64") echo osx-arm64 ;;
	*) echo other ;;
	esac
}

# download FOLDER COMMAND... tries three times, because a download may fail for a moment. It leaves no half-filled
# folder.
download() {
	download_folder=$1
	shift
	for pause in 0 5 30; do
		sleep $pause
		rm -rf "$download_folder"
		"$@" && return
	done
	rm -rf "$download_folder"
	return 1
}

# pip_install PINS FOLDER [OPTION]
pip_install() {
	has_pip || { echo "This needs Python 3.11 or newer, with pip." >&2 && return 1; }
	download "$2" python3 -m pip install --quiet --no-deps --only-binary :all: --require-hashes -r "$1" --target "$2" ${3:-}
}

# conda_install PINS FOLDER
conda_install() {
	conda=$(find_conda) || { echo "This needs micromamba, mamba or conda." >&2 && return 1; }
	specs=$(awk -v platform="$(conda_platform)" '$1 == platform { print $2 "==" $3 "[sha256=" $4 "]" }' "$1")
	if [ -n "$specs" ]; then
		specs="--no-deps $specs"
	else
		specs=$(head -n 1 "$1")
	fi
	(
		set -f # the specs have brackets
		download "$2" "$conda" create --yes --quiet --prefix "$2" --override-channels --channel conda-forge $specs
	)
}

# apt_unpack PINS FOLDER unpacks Debian's packages without installing them, so no service starts.
apt_unpack() {
	rm -rf "$2"
	mkdir "$2"
	(cd "$2" && xargs apt-get -qq -o Acquire::Retries=3 download) <"$1"
	for package in "$2"/*.deb; do
		dpkg-deb --extract "$package" "$2"
		rm "$package"
	done
}

# is_installed FOLDER PINS... reports whether mark_installed has marked the folder with the same pins.
is_installed() { [ "$(cat "$1/pins" 2>/dev/null)" = "$(shift && cat "$@" | cksum)" ]; }

mark_installed() { (shift && cat "$@" | cksum) >"$1/pins"; }

# provide INSTALLER PINS FOLDER
provide() {
	is_installed "$3" "$2" && return
	"$@"
	mark_installed "$3" "$2"
}

# not_installed FOLDER MESSAGE is for what only some tests need. `make test-all` lists those as not run, so this fails
# only if CI=true.
not_installed() {
	rm -rf "$1" # or the tests would take half an installation for a whole one
	echo "NOT INSTALLED: $2 See $1.log." >&2
	if [ "${CI:-}" = true ]; then
		cat "$1.log" >&2
		exit 1
	fi
}
