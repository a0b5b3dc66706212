//go:build unix

package main

import "syscall"

// ownGroup returns attributes that start a process in its own process group, so that it does not
// get the terminal's signals.
func ownGroup() *syscall.SysProcAttr { return &syscall.SysProcAttr{Setpgid: true} }
