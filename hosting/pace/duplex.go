package pace

import (
	"net/http"
	"strings"
	"time"

	"trivet/hosting/internal/socket"
)

// This file deals with a transfer whose two directions do not end in the usual order.

// drainTime is how long net/http may go on discarding a body that was not wanted.
const drainTime = 5 * time.Second

// EnableFullDuplex lets the handler read the body while it responds; net/http would discard 256 KiB of it.
// It is called by [http.ResponseController].
//
// After Expect, net/http writes the response's header only between two reads of the body. An early response
// therefore waits until the client sends more.
func (e *Exchange) EnableFullDuplex() error {
	if e.body == nil || e.request.ProtoMajor != 1 {
		return nil
	}

	e.duplex = true
	if e.request.ProtoAtLeast(1, 1) && strings.EqualFold(e.request.Header.Get("Expect"), "100-continue") {
		e.ResponseWriter.WriteHeader(http.StatusContinue) // the first read might come after the response's header
	}
	return e.controller().EnableFullDuplex()
}

// closeIfUnread ends the connection after a response that begins before the body's end. What is left of the
// body must not be taken for the next request.
func (e *Exchange) closeIfUnread() {
	if !e.duplex || e.body.whole.Load() {
		return
	}

	// Only after an exceeded limit does net/http wait before it closes. Otherwise a client that is still
	// sending gets a reset in place of the response.
	w := e.ResponseWriter
	for {
		wrapper, is := w.(interface{ Unwrap() http.ResponseWriter })
		if !is {
			break
		}
		w = wrapper.Unwrap()
	}
	_, _ = http.MaxBytesReader(w, oneByte{}, 0).Read(make([]byte, 1))
	e.Header().Set("Connection", "close")
}

// oneByte is a body that exceeds a limit of zero.
type oneByte struct{}

func (oneByte) Read([]byte) (int, error) { return 1, nil }
func (oneByte) Close() error             { return nil }

// stopReading interrupts a read of the body by another goroutine. net/http would do that too, but then
// drain the body without a deadline.
func (e *Exchange) stopReading() {
	if !e.duplex || e.body.whole.Load() {
		return
	}

	if e.controller().SetReadDeadline(time.Now()) == nil {
		e.body.reading.Lock()
		defer e.body.reading.Unlock()
		e.body.stopped = true
		_ = e.controller().SetReadDeadline(time.Now().Add(drainTime)) // it has just worked
	}
}

// Abort marks the response as cut off, before the handler panics. A response of HTTP/1.0 may end where its
// connection does, so that connection is reset.
func (e *Exchange) Abort() {
	e.Aborted = true
	if e.request == nil || e.request.ProtoAtLeast(1, 1) {
		return
	}

	e.End()
	conn, _, err := e.controller().Hijack()
	if err != nil {
		return
	}
	defer conn.Close()

	if tcp := socket.Of(conn); tcp != nil {
		_ = tcp.SetLinger(0) // fails only if the client has gone
		tcp.Close()
	}
}
