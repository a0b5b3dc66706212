package dns

import (
	"context"
	"errors"
	"net"
	"os"
)

var (
	errNoServer    = errors.New("no DNS server is configured; see the setting resolver")
	errServersDown = errors.New("no DNS server answers")
	errBusy        = errors.New("too many concurrent DNS queries")
	errAliases     = errors.New("the CNAME chain is too long or loops")
	errMalformed   = errors.New("the DNS server sent a malformed answer")
	errRefused     = errors.New("the DNS server could not answer")
)

// failure returns the temporary error for a query that got no answer.
func failure(name, server string, err error) *net.DNSError {
	timeout := errors.Is(err, context.DeadlineExceeded) || errors.Is(err, os.ErrDeadlineExceeded)
	return &net.DNSError{UnwrapErr: err, Err: err.Error(), Name: name, Server: server, IsTimeout: timeout, IsTemporary: true}
}

// notFound returns the error for a negative answer.
func notFound(name, what string) *net.DNSError {
	return &net.DNSError{Err: what, Name: name, IsNotFound: true}
}
