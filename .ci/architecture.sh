# shellcheck shell=bash
# Functions for the scripts that handle Linux binaries of either architecture.

# architecture_of BINARY: prints x86_64 or aarch64.
architecture_of() {
	case "$(od -An -tx1 -j18 -N2 "$1")" in
		" 3e 00") echo x86_64 ;;
		" b7 00") echo aarch64 ;;
		*)
			echo "$1 is not a Linux program for x86-64 or arm64" >&2
			return 1
			;;
	esac
}

# runner_of BINARY: prints the program that starts it on this machine, which is env or an emulator.
runner_of() {
	local architecture
	architecture="$(architecture_of "$1")" || return
	if [ "$architecture" = "$(uname -m)" ]; then
		echo env
	elif ! command -v "qemu-$architecture-static" && ! command -v "qemu-$architecture"; then
		echo "$1 is for $architecture, so this machine needs an emulator to run it. Install qemu-user-static" >&2
		return 1
	fi
}
