// Package forward is a forward proxy for a household or office, supporting CONNECT and plain HTTP.
//
// Every request carries an account's password and is decided by the first matching rule of the
// [Policy]. Administrators and other users connect through different dialers and share no
// connections. TLS is never intercepted, so only a tunnel's host name and size are known. The
// package writes only its [Log], which stays on this node.
package forward
