package web

import "net/http"

// SetupCertificate is the state of the certificate for the node's own name.
type SetupCertificate struct {
	Host, Authority string
	Ordered, Issued bool
	Problem         string // why it is not issued yet, in English
}

func (w *wizard) orderCertificate(rw http.ResponseWriter, r *http.Request, v *Visit) error {
	if err := w.backend.OrderCertificate(r.Context(), v.Account); err != nil {
		return err
	}

	http.Redirect(rw, r, "/setup#certificate", http.StatusSeeOther)
	return nil
}
