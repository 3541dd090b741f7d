package syscall

import _ "unsafe" // for go:linkname

//go:linkname Open pravo.dev/sdk/go/internal/files.Open
func Open(path string, flags int, perm uint32) (int, error)

//go:linkname Openat pravo.dev/sdk/go/internal/files.Openat
func Openat(dirfd int, path string, flags int, perm uint32) (int, error)

//go:linkname Close pravo.dev/sdk/go/internal/files.Close
func Close(fd int) error

//go:linkname Read pravo.dev/sdk/go/internal/files.Read
func Read(fd int, b []byte) (int, error)

//go:linkname Pread pravo.dev/sdk/go/internal/files.Pread
func Pread(fd int, b []byte, offset int64) (int, error)

//go:linkname Pwrite pravo.dev/sdk/go/internal/files.Pwrite
func Pwrite(fd int, b []byte, offset int64) (int, error)

//go:linkname Seek pravo.dev/sdk/go/internal/files.Seek
func Seek(fd int, offset int64, whence int) (int64, error)

//go:linkname ReadDir pravo.dev/sdk/go/internal/files.ReadDir
func ReadDir(fd int, buf []byte, next uint64) (int, error)

//go:linkname Ftruncate pravo.dev/sdk/go/internal/files.Ftruncate
func Ftruncate(fd int, size int64) error

//go:linkname Fsync pravo.dev/sdk/go/internal/files.Fsync
func Fsync(fd int) error

//go:linkname Fstat pravo.dev/sdk/go/internal/files.Fstat
func Fstat(fd int, stat *Stat_t) error

//go:linkname Fchmod pravo.dev/sdk/go/internal/files.Fchmod
func Fchmod(fd int, perm uint32) error

//go:linkname Stat pravo.dev/sdk/go/internal/files.Stat
func Stat(path string, stat *Stat_t) error

//go:linkname Lstat pravo.dev/sdk/go/internal/files.Lstat
func Lstat(path string, stat *Stat_t) error

//go:linkname Chmod pravo.dev/sdk/go/internal/files.Chmod
func Chmod(path string, perm uint32) error

//go:linkname UtimesNano pravo.dev/sdk/go/internal/files.UtimesNano
func UtimesNano(path string, times []Timespec) error

//go:linkname Mkdir pravo.dev/sdk/go/internal/files.Mkdir
func Mkdir(path string, perm uint32) error

//go:linkname Rmdir pravo.dev/sdk/go/internal/files.Rmdir
func Rmdir(path string) error

//go:linkname Unlink pravo.dev/sdk/go/internal/files.Unlink
func Unlink(path string) error

//go:linkname Rename pravo.dev/sdk/go/internal/files.Rename
func Rename(from, to string) error

//go:linkname Link pravo.dev/sdk/go/internal/files.Link
func Link(path, link string) error

//go:linkname Symlink pravo.dev/sdk/go/internal/files.Link
func Symlink(path, link string) error

//go:linkname Readlink pravo.dev/sdk/go/internal/files.Readlink
func Readlink(path string, buf []byte) (int, error)

//go:linkname Getwd pravo.dev/sdk/go/internal/files.Getwd
func Getwd() (string, error)

//go:linkname Chdir pravo.dev/sdk/go/internal/files.Chdir
func Chdir(path string) error

//go:linkname writeFile pravo.dev/sdk/go/internal/files.Write
func writeFile(fd int, b []byte) (int, error)

//go:linkname forwardLog pravo.dev/sdk/go/internal/logs.Forward
func forwardLog(b []byte)

func Write(fd int, b []byte) (int, error) {
	if fd != Stdout && fd != Stderr {
		return writeFile(fd, b)
	}
	forwardLog(b)
	return len(b), nil
}

// Go has no versions of the following for WASI. A provider that mentions them should still compile, since it may
// never call them.

const (
	LOCK_SH = 1 << iota
	LOCK_EX
	LOCK_NB
	LOCK_UN
)

func Flock(fd, how int) error                    { return ENOSYS }
func Exec(path string, argv, env []string) error { return ENOSYS }
func Getpgrp() int                               { return Getpid() }
