# Functions for the scripts in this directory. They install Debian packages, which needs root.

# install_packages PACKAGE... installs the packages that are missing.
install_packages() {
	[ "$(dpkg-query -W -f '${db:Status-Status}\n' "$@" 2>/dev/null | grep -cx installed)" != $# ] || return 0
	[ -n "${apt_updated:-}" ] || { apt-get update -qq; apt_updated=1; }
	DEBIAN_FRONTEND=noninteractive apt-get install -y -qq "$@" >/dev/null
}

# need COMMAND PACKAGE installs the package unless the command is on the PATH.
need() {
	command -v "$1" >/dev/null || install_packages "$2"
}
