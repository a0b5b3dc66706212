package jmap

import (
	"io"
	"slices"

	"trivet/internal/base/jsonstream"
)

// heldBack is the number of bytes of a method's response that are buffered. Up to that size an error
// can still take the response's place.
const heldBack = 256 << 10

// output writes a Response object while its methods run.
type output struct {
	w   io.Writer
	err error // ends the request

	buffer    []byte
	responses int
	start     int  // of the current response in buffer
	committed bool // a part of the current response has been sent
}

const responseOpening = `{"methodResponses":[`

// add writes a method's response. After an error, either nothing of it remains or o.err is set.
func (o *output) add(response []any) error {
	if len(o.buffer) > heldBack {
		o.flush()
	}
	o.start = len(o.buffer)
	o.committed = false
	if o.responses == 0 {
		o.buffer = append(o.buffer, responseOpening...)
	} else {
		o.buffer = append(o.buffer, ',')
	}
	err := jsonstream.Write(o, response)
	switch {
	case err == nil:
		o.responses++
	case o.committed:
		o.err = err
	default:
		o.buffer = o.buffer[:o.start]
	}
	return err
}

// Write implements [io.Writer] for the current response.
func (o *output) Write(p []byte) (int, error) {
	o.buffer = append(o.buffer, p...)
	if len(o.buffer)-o.start > heldBack {
		o.committed = true
		o.flush()
	}
	return len(p), o.err
}

// flush writes small pieces, because the transports limit the time of each write.
func (o *output) flush() {
	for piece := range slices.Chunk(o.buffer, 32<<10) {
		if o.err == nil {
			_, o.err = o.w.Write(piece)
		}
	}
	o.buffer = o.buffer[:0]
	o.start = 0
}

// finish ends the list of responses, and adds the other properties.
func (o *output) finish(others Record) error {
	rest, err := jsonstream.Marshal(others)
	if err != nil {
		return err
	}
	if o.responses == 0 {
		o.buffer = append(o.buffer, responseOpening...)
	}
	o.buffer = append(o.buffer, "],"...)
	o.buffer = append(o.buffer, rest[1:]...)
	o.flush()
	return o.err
}
