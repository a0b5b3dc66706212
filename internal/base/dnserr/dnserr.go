// Package dnserr classifies the errors of any DNS resolver.
package dnserr

import (
	"errors"
	"net"
)

// IsNotFound reports whether the DNS answered that a name or record does not exist.
func IsNotFound(err error) bool {
	e, ok := errors.AsType[*net.DNSError](err)
	return ok && e.IsNotFound
}
