package web

import (
	"context"
	"net/http"

	"trivet/storage"
)

// SetupCertifier is a [SetupDesk] that can order certificates.
type SetupCertifier interface {
	Certificate(ctx context.Context) (SetupCertificate, error)
	// OrderCertificate agrees to the CA's terms. A certificate is ordered for each name once it
	// resolves to this server.
	OrderCertificate(ctx context.Context, by storage.Account) error
}

// SetupCertificate is the state of the certificate for the node's own name.
type SetupCertificate struct {
	Host, Authority string
	Ordered, Issued bool
	Problem         string // why it is not issued yet, in English
}

func (w *wizard) orderCertificate(rw http.ResponseWriter, r *http.Request, v *Visit) error {
	if w.certifier == nil {
		return errNoPage
	}
	if err := w.certifier.OrderCertificate(r.Context(), v.Account); err != nil {
		return err
	}

	http.Redirect(rw, r, "/setup#certificate", http.StatusSeeOther)
	return nil
}
