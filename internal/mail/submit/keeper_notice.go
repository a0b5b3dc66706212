package submit

import (
	"bytes"
	"context"

	"trivet/internal/base/textutil"
	"trivet/internal/mail/compose"
	"trivet/internal/mail/keeper"
	"trivet/internal/mail/notice"
	"trivet/storage"
	"trivet/storage/queue"
)

// TellKeeper sends an account its notice of mail that was not passed on. id makes a retry a duplicate.
func (s *Service) TellKeeper(ctx context.Context, id [32]byte, to storage.Account, n keeper.Notice) error {
	subject, text := n.Write(notice.Texts(ctx, s.cfg.Preferences, to.ID), to.Address)
	raw, err := notice.Compose(id, s.cfg.Clock(), to.Address, subject, compose.Text(text)).Bytes()
	if err != nil {
		return err
	}

	o := Own{Kind: KeeperNotice, ID: id, To: to.Address, Text: bytes.NewReader(raw), Domain: textutil.DomainOf(to.Address),
		Trail: storage.Trail{Via: queue.ViaKeeperReport}}
	if len(n.Notes) == 0 {
		o.Kind = HeldNotice
	}
	if n.TellsOfFailure() {
		o.Trail.Via = keeper.ViaFailureNotice
	}
	return s.SendOwn(ctx, o)
}
