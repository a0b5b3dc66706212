package app

import (
	"compress/gzip"
	"net/http"

	"trivet/app/wire"
)

// encoderCost is the memory of a gzip encoder.
const encoderCost = mebibyte

// compressing calls write with a writer that compresses the body. If write panics, the body gets no
// end, and so does not look complete.
func (e *event) compressing(w http.ResponseWriter, write func(http.ResponseWriter) error) error {
	if err := e.hold(encoderCost); err != nil {
		e.send(wire.Frame{Op: wire.Abort})
		return err
	}
	encoder := gzip.NewWriter(w)
	err := write(gzipResponse{w, encoder})
	if err == nil {
		encoder.Close() // an error means that the client has gone
	}
	return err
}

type gzipResponse struct {
	http.ResponseWriter
	encoder *gzip.Writer
}

func (w gzipResponse) WriteHeader(status int) {
	w.Header().Del("Content-Length")
	w.ResponseWriter.WriteHeader(status)
}

func (w gzipResponse) Write(p []byte) (int, error) { return w.encoder.Write(p) }

// FlushError is called by [http.ResponseController].
func (w gzipResponse) FlushError() error {
	if err := w.encoder.Flush(); err != nil {
		return err
	}
	return http.NewResponseController(w.ResponseWriter).Flush()
}
