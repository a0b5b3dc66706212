// Package pebble corrects Pebble, the ACME certificate authority of the tests.
package pebble

import (
	"net/http"
	"strings"

	"github.com/letsencrypt/pebble/v2/core"
	"github.com/letsencrypt/pebble/v2/db"
)

// WithPaddedSerials also indexes an order by its padded serial number when its certificate is downloaded.
//
// A renewal names its predecessor by the serial number in DER, which has a leading zero byte for one
// of 256 certificates. Pebble indexes its orders without that byte, and refuses such a renewal.
// Pebble 2.10.2 makes this package needless.
func WithPaddedSerials(front http.Handler, store *db.MemoryStore) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if serial, downloads := strings.CutPrefix(r.URL.Path, "/certZ/"); downloads {
			indexPadded(store, serial)
		}

		front.ServeHTTP(w, r)
	})
}

func indexPadded(store *db.MemoryStore, serial string) {
	if _, err := store.GetOrderByIssuedSerial("00" + serial); err == nil {
		return // A new entry would forget that the certificate has been replaced.
	}

	order, err := store.GetOrderByIssuedSerial(serial)
	if err != nil {
		return // The certificate is unknown, or Pebble is only about to index its order.
	}

	padded := &core.Order{ID: order.ID, AccountID: order.AccountID}
	padded.Identifiers = order.Identifiers
	padded.CertificateObject = &core.Certificate{ID: "00" + serial}
	store.AddOrderByIssuedSerial(padded)
}
