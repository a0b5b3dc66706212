package sql

import (
	"net/http"
	"time"

	"trivet/web"
)

// untimed has the server's write timeout count only while an answer is being sent. Statements and
// exports have their own time limits, whose errors must still reach the client.
func untimed(answer handlerFunc) handlerFunc {
	return func(w http.ResponseWriter, r *http.Request, user caller) error {
		out := timedWrites{w}
		out.setDeadline(time.Time{})
		defer out.startTimeout() // for an error, and for what is still buffered
		return answer(out, r, user)
	}
}

// timedWrites gives each write the whole write timeout.
type timedWrites struct{ http.ResponseWriter }

// Write implements [http.ResponseWriter].
func (w timedWrites) Write(p []byte) (int, error) {
	w.startTimeout()
	defer w.setDeadline(time.Time{})
	return w.ResponseWriter.Write(p)
}

// FlushError is for [http.ResponseController].
func (w timedWrites) FlushError() error {
	w.startTimeout()
	defer w.setDeadline(time.Time{})
	return http.NewResponseController(w.ResponseWriter).Flush()
}

// Unwrap is for [http.ResponseController].
func (w timedWrites) Unwrap() http.ResponseWriter { return w.ResponseWriter }

func (w timedWrites) startTimeout() { w.setDeadline(time.Now().Add(web.WriteTimeout)) }

func (w timedWrites) setDeadline(t time.Time) {
	// It fails only for a connection that is gone or has no deadlines.
	_ = http.NewResponseController(w.ResponseWriter).SetWriteDeadline(t)
}
