//go:build !linux

package upgrade

import "syscall"

// endWithParent returns no attributes, because only Linux has one for that.
func endWithParent() *syscall.SysProcAttr { return &syscall.SysProcAttr{} }
