package main

import (
	"fmt"
	"net/netip"
	"os"
	"strconv"
	"unsafe"

	"golang.org/x/sys/unix"
)

// systemCall makes an attempt that Go's own libraries would not make, or would fall back from.
func systemCall(verb string, words []string) (string, error) {
	var err error
	switch parent := os.Getppid(); verb {
	case "mptcp":
		err = withSocket(unix.AF_INET, unix.SOCK_STREAM, unix.IPPROTO_MPTCP, func(socket int) error { return unix.Connect(socket, address(words[0])) })
	case "fastopen":
		err = withSocket(unix.AF_INET, unix.SOCK_STREAM, 0, func(socket int) error {
			return unix.Sendto(socket, []byte("data"), unix.MSG_FASTOPEN, address(words[0]))
		})
	case "pair":
		var pair [2]int
		if pair, err = unix.Socketpair(unix.AF_UNIX, unix.SOCK_DGRAM, 0); err == nil {
			err = unix.Sendto(pair[0], []byte("data"), 0, &unix.SockaddrUnix{Name: words[0]})
		}
	case "socket":
		err = withSocket(number(words[0]), number(words[1]), number(words[2]), func(int) error { return nil })
	case "descriptor":
		contents := make([]byte, 100)
		length, err := unix.Pread(number(words[0]), contents, 0)
		return string(contents[:max(length, 0)]), err
	case "truncate":
		_, err = unix.Open(words[0], unix.O_RDONLY|unix.O_TRUNC, 0)
	case "ptrace":
		err = unix.PtraceSeize(parent)
	case "memory":
		local := unix.Iovec{Base: new(byte), Len: 1}
		_, err = unix.ProcessVMReadv(parent, []unix.Iovec{local}, []unix.RemoteIovec{{Len: 1}}, 0)
	case "pidfd":
		var process int
		if process, err = unix.PidfdOpen(parent, 0); err == nil {
			_, err = unix.PidfdGetfd(process, 0, 0)
		}
	case "limits":
		err = unix.Prlimit(parent, unix.RLIMIT_CORE, nil, new(unix.Rlimit))
	case "keyring":
		_, err = unix.KeyctlGetKeyringID(unix.KEY_SPEC_THREAD_KEYRING, true)
	case "io_uring":
		var parameters [120]byte
		if _, _, errno := unix.Syscall(unix.SYS_IO_URING_SETUP, 1, uintptr(unsafe.Pointer(&parameters)), 0); errno != 0 {
			err = errno
		}
	case "capabilities":
		var sets [2]unix.CapUserData
		err = unix.Capget(&unix.CapUserHeader{Version: unix.LINUX_CAPABILITY_VERSION_3}, &sets[0])
		return fmt.Sprintf("user %d with %#x", os.Getuid(), uint64(sets[1].Permitted)<<32|uint64(sets[0].Permitted)), err
	default:
		panic("unknown attempt " + verb)
	}
	return "succeeded", err
}

func withSocket(family, kind, protocol int, use func(int) error) error {
	socket, err := unix.Socket(family, kind, protocol)
	if err != nil {
		return err
	}
	defer unix.Close(socket)
	return use(socket)
}

func address(text string) unix.Sockaddr {
	parsed := netip.MustParseAddrPort(text)
	return &unix.SockaddrInet4{Addr: parsed.Addr().As4(), Port: int(parsed.Port())}
}

func number(text string) int {
	value, err := strconv.Atoi(text)
	if err != nil {
		panic(err)
	}
	return value
}
