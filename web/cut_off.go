package web

import (
	"net"
	"net/http"

	"trivet/internal/base/socket"
)

// abortIfCutOff aborts the connection of an HTTP/1.0 request whose handler panics, as a download does that fails
// halfway. Such an answer may end where its connection does, so a part would look whole: to nginx, for example,
// whose older versions ask their upstreams in HTTP/1.0.
func abortIfCutOff(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.ProtoAtLeast(1, 1) {
			next.ServeHTTP(w, r)
			return
		}

		returned := false
		defer func() {
			if conn, known := r.Context().Value(connKey{}).(net.Conn); known && !returned {
				socket.Abort(conn, r.TLS != nil)
			}
		}()

		next.ServeHTTP(w, r)
		returned = true
	})
}
