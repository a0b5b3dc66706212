package mail

import (
	"context"
	"errors"
	"net/http"

	service "trivet/internal/mail"
	"trivet/internal/mail/acl"
	"trivet/storage"
	"trivet/web"
)

// share is one colleague's access, as the settings show it.
type share struct {
	Address    string
	Read, Edit []folder
	Send       bool
}

func (m *settingsPages) shares(
	ctx context.Context, v *web.Visit, folders folderList,
) ([]share, error) {
	stored, err := m.user(v).Shares(ctx)
	all := make([]share, len(stored))
	for i, s := range stored {
		all[i] = share{Address: s.Address, Send: s.Delegate}
		for _, f := range folders {
			switch rights, granted := s.Rights[f.ID]; {
			case !granted:
			case (service.MayRead + acl.MarkSeen).Has(rights):
				all[i].Read = append(all[i].Read, f)
			default:
				all[i].Edit = append(all[i].Edit, f)
			}
		}
	}
	return all, err
}

// changeSharing gives a colleague a level of access to one folder, or to all if none is named.
func (m *settingsPages) changeSharing(r *http.Request, v *web.Visit) error {
	colleague := web.Address(r.PostFormValue("address"))
	grant, known := service.GrantAt(r.PostFormValue("level"), colleague, parseID(r.PostFormValue("mailbox")))
	if !known || grant.Mailbox == 0 && r.PostFormValue("mailbox") != "" {
		return web.ErrNotFound
	}
	if grant.Rights == "" {
		q := web.Question{Text: v.T("mail.unshare-confirm", colleague), Button: "mail.unshare", Back: r.URL.Path}
		if err := web.Ask(r, q); err != nil {
			return err
		}
	}

	err := m.user(v).Share(r.Context(), grant)
	if errors.Is(err, service.ErrNoColleague) {
		return web.Refusal(storage.KindInvalid, "mail.problem-colleague", grant.Address)
	}
	return err
}
