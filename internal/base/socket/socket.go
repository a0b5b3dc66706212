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

// Abort closes the socket of conn so that the other side gets an error, and not the end of its input. The caller
// must still close conn.
//
// A plain connection is reset. Below TLS, nginx takes even a reset for the end, so a secured connection ends with
// an invalid record, and is reset only if that cannot be written. A reset discards what still waits to be sent.
func Abort(conn net.Conn, secured bool) {
	socket := of(conn)
	if socket == nil {
		return
	}
	defer socket.Close()

	if !secured || writeInvalidRecord(socket) != nil {
		_ = socket.SetLinger(0) // fails only if it is closed already
	}
}

// recordWait is how long an invalid record waits for room in the socket's buffer.
const recordWait = 10 * time.Second

func writeInvalidRecord(socket *net.TCPConn) error {
	if err := socket.SetWriteDeadline(time.Now().Add(recordWait)); err != nil {
		return err
	}

	// These zeros spoil even the longest record that a failed write has left unfinished. No record has type 0.
	_, err := socket.Write(make([]byte, 20<<10))
	return err
}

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
