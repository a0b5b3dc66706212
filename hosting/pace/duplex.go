package pace

import (
	"net/http"
	"reflect"
	"strings"
	"time"

	"trivet/internal/base/socket"
)

// This file deals with a transfer whose two directions do not end in the usual order.

// drainTime is how long net/http may go on discarding a body that was not wanted.
const drainTime = 5 * time.Second

// EnableFullDuplex lets the handler read the body while it responds; net/http would discard 256 KiB of it.
// It is called by [http.ResponseController].
func (e *Exchange) EnableFullDuplex() error {
	if e.body == nil || e.request.ProtoMajor != 1 {
		return nil
	}

	e.duplex = true
	if e.request.ProtoAtLeast(1, 1) && strings.EqualFold(e.request.Header.Get("Expect"), "100-continue") {
		e.ResponseWriter.WriteHeader(http.StatusContinue) // the first read might come after the response's header
		forgetExpect(e.serversWriter())
	}
	return e.controller().EnableFullDuplex()
}

// forgetExpect makes net/http treat a request whose Expect is answered like one without. Otherwise Go 1.27 takes
// the body's lock to write the response's header, so that a 413 waits for as long as the client pauses its upload.
// No method does this, so it clears a private field. TestRelayAnswersExpectItself fails if a later Go needs more.
func forgetExpect(w http.ResponseWriter) {
	response := reflect.Indirect(reflect.ValueOf(w))
	if response.Kind() != reflect.Struct {
		return
	}

	if field := response.FieldByName("ecReader"); field.CanAddr() {
		reflect.NewAt(field.Type(), field.Addr().UnsafePointer()).Elem().SetZero()
	}
}

// serversWriter returns the writer below all wrappers.
func (e *Exchange) serversWriter() http.ResponseWriter {
	w := e.ResponseWriter
	for {
		wrapper, is := w.(interface{ Unwrap() http.ResponseWriter })
		if !is {
			return w
		}
		w = wrapper.Unwrap()
	}
}

// closeIfUnread ends the connection after a response that begins before the body's end. What is left of the
// body must not be taken for the next request.
func (e *Exchange) closeIfUnread() {
	if !e.duplex || e.body.whole.Load() {
		return
	}

	// Only after an exceeded limit does net/http wait before it closes. Otherwise a client that is still
	// sending gets a reset in place of the response.
	_, _ = http.MaxBytesReader(e.serversWriter(), oneByte{}, 0).Read(make([]byte, 1))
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
// connection does, so that connection is ended with an error.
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

	socket.Abort(conn, e.request.TLS != nil)
}
