package os

import _ "unsafe" // for go:linkname

// A component has no arguments, but programs expect at least their own name. The name of this file makes this run
// after the package's own initialization.
func init() {
	Args = []string{"terraform-provider"}
}

// WASI has no permissions, so the original makes some up.
func fillFileStatFromSys(fs *fileStat, name string) {
	originalFillFileStatFromSys(fs, name)
	fs.mode = fs.mode&^ModePerm | FileMode(fs.sys.Mode)&ModePerm
}

func Exit(code int) {
	printLastMessage()
	originalExit(code)
}

//go:linkname printLastMessage pravo.dev/sdk/go/internal/logs.PrintLast
func printLastMessage()
