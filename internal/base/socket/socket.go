// Package socket reaches the TCP socket of a wrapped connection.
package socket

import (
	"crypto/tls"
	"errors"
	"net"
	"reflect"
	"time"
)

// CloseWrite tells the other side that no more data will come, and leaves the connection open for reading.
//
// A wrapper of accepted connections needs a method CloseWrite that calls this. Servers look for that method, so
// that a client that is still sending gets the end of a refusal, and not a reset.
func CloseWrite(conn net.Conn) error {
	switch c := conn.(type) {
	case interface{ Unpaced() net.Conn }: // a tunnel of package pace
		return CloseWrite(c.Unpaced())
	case interface{ CloseWrite() error }:
		return c.CloseWrite()
	}

	if socket := of(conn); socket != nil {
		return socket.CloseWrite()
	}
	return errors.ErrUnsupported
}

// Reset closes the socket of conn so that the other side gets an error, and not the end of its input. The caller
// must still close conn.
//
// Below TLS, nginx takes even a reset for the end. A secured connection therefore first gets an invalid record, if
// there is room for it.
func Reset(conn net.Conn, secured bool) {
	socket := of(conn)
	if socket == nil {
		return
	}

	if secured && socket.SetWriteDeadline(time.Now().Add(time.Second)) == nil {
		_, _ = socket.Write(make([]byte, recordHeaderSize))
	}
	_ = socket.SetLinger(0) // fails only if it is closed already
	socket.Close()
}

const recordHeaderSize = 5

// of returns the socket below the wrappers of listeners, or nil. Some are other people's, and have no
// method that unwraps them.
func of(conn net.Conn) *net.TCPConn {
	switch c := conn.(type) {
	case *net.TCPConn:
		return c
	case *tls.Conn:
		return of(c.NetConn())
	}

	wrapper := reflect.Indirect(reflect.ValueOf(conn))
	if wrapper.Kind() != reflect.Struct {
		return nil
	}
	for _, field := range wrapper.Fields() {
		if field.CanInterface() {
			if inner, is := field.Interface().(net.Conn); is {
				return of(inner)
			}
		}
	}
	return nil
}
