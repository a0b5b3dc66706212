package mail

import (
	"errors"
	"net/http"

	"trivet/internal/mail/submit"
	"trivet/storage"
	"trivet/web"
)

// answerReceipt sends the read receipt that a message asks for, or declines to. A receipt is sent
// only on such a click.
func (m *composer) answerReceipt(w http.ResponseWriter, r *http.Request, v *web.Visit) error {
	ctx, u, ref, back := r.Context(), m.user(v), parseRef(r.PostFormValue("sel")), backPath(r)
	original, err := u.Message(ctx, ref)
	if err != nil {
		return err
	}
	sent := false
	subject := subjectOf(original.ParseEnvelope())
	if r.PostFormValue("do") == "send" {
		sent, err = u.SendReceipt(ctx, ref,
			v.T("mail.receipt-subject", subject), v.T("mail.receipt-text", subject))
	} else {
		err = u.DeclineReceipt(ctx, ref)
	}
	if _, refused := errors.AsType[*submit.Error](err); refused {
		return &storage.Error{Kind: storage.KindInvalid, Err: web.Verbatim(refusalText(v, err))}
	} else if err != nil {
		return err
	}
	if sent {
		back = withResult(back, "receipt")
	}
	return redirect(w, r, back)
}
