package config

import (
	"errors"
	"fmt"
)

// usageError marks an error in the command line or the settings.
type usageError struct{ err error }

func (e *usageError) Error() string { return e.err.Error() }
func (e *usageError) Unwrap() error { return e.err }

// Usagef formats a usage error, for which a command exits with status 2.
func Usagef(format string, args ...any) error {
	return &usageError{fmt.Errorf(format, args...)}
}

// IsUsage reports whether err is a mistake in what the operator typed.
func IsUsage(err error) bool {
	var usage *usageError
	return errors.As(err, &usage)
}
