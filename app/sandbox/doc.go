// Package sandbox irreversibly restricts the calling process to computation and its standard
// streams.
//
// A seccomp filter permits only the system calls that Go's runtime needs: none opens a file or a
// socket, starts a program, signals another process or makes memory executable. Where the kernel
// supports Landlock, it denies file access as a second layer. Memory and threads are limited. The
// process runs at low priority and is the OOM killer's first choice.
//
// The package works on Linux for amd64 and arm64, and imports no other Trivet package.
package sandbox
