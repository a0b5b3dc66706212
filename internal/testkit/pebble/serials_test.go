package pebble

import (
	"net/http"
	"net/http/httptest"
	"slices"
	"testing"

	"github.com/letsencrypt/pebble/v2/acme"
	"github.com/letsencrypt/pebble/v2/core"
	"github.com/letsencrypt/pebble/v2/db"
)

func TestPaddedSerialNamesItsOrder(t *testing.T) {
	const serial, padded = "80c0ffee", "0080c0ffee"
	order := &core.Order{AccountID: "ann", CertificateObject: &core.Certificate{ID: serial}}
	order.Identifiers = []acme.Identifier{{Type: "dns", Value: "example.org"}}
	store := db.NewMemoryStore()
	if err := store.AddOrderByIssuedSerial(order); err != nil {
		t.Fatal(err)
	}

	front := WithPaddedSerials(http.NotFoundHandler(), store)
	download := func() *core.Order {
		front.ServeHTTP(httptest.NewRecorder(), httptest.NewRequest("POST", "/certZ/"+serial, nil))
		found, err := store.GetOrderByIssuedSerial(padded)
		if err != nil {
			t.Fatal(err)
		}
		return found
	}

	found := download()
	if found.AccountID != order.AccountID || !slices.Equal(found.Identifiers, order.Identifiers) {
		t.Errorf("found the order of %q for %v, want %q for %v",
			found.AccountID, found.Identifiers, order.AccountID, order.Identifiers)
	}

	if err := store.UpdateReplacedOrder(padded, true); err != nil {
		t.Fatal(err)
	}
	if !download().IsReplaced {
		t.Error("a second download forgot that the certificate has been replaced")
	}
}
