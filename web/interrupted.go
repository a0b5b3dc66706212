package web

import (
	"context"
	"net/http"
	"time"
)

// unwatchedTime limits a request whose client may have left unnoticed, such as one for a stream of events.
const unwatchedTime = time.Minute

// closeIfInterrupted serves a request that arrives canceled, and then closes its connection.
//
// Revoking a running request interrupts its socket, after which net/http cancels every later request
// on that HTTP/1 connection. Behind a proxy, those can be other users' requests.
func closeIfInterrupted(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.ProtoMajor != 1 || r.Context().Err() == nil {
			next.ServeHTTP(w, r)
			return
		}

		ctx, cancel := context.WithTimeout(context.WithoutCancel(r.Context()), unwatchedTime)
		defer cancel()

		if r.Header.Get("Upgrade") == "" {
			closeAfter(w, r)
		}
		next.ServeHTTP(w, r.WithContext(ctx))
	})
}
