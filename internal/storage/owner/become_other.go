//go:build !linux

package owner

import (
	"errors"
	"syscall"
)

// Become makes this process the user's. It can then use only the files that the user can.
func (u User) Become() error {
	return errors.Join(syscall.Setgroups(u.Groups), syscall.Setgid(u.Groups[0]),
		syscall.Setuid(u.UID))
}

// WithoutCapabilities calls start. This system has no capabilities.
func WithoutCapabilities(start func() error) error { return start() }
