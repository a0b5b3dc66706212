package part

import (
	"bytes"
	"cmp"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"

	"trivet/internal/feature"
	"trivet/internal/mail/compose"
	"trivet/internal/mail/notice"
	mailpart "trivet/internal/mail/part"
	"trivet/storage"
	"trivet/storage/engine"
	"trivet/storage/mailbox"
)

// relieved is the percentage of the quota below which a user can be warned again.
const relieved = 80

// warnOfQuotas mails each user once whose mailbox has become nearly full.
func (p Accounts) warnOfQuotas(ctx context.Context) error {
	if !p.Effective().QuotaNotice {
		return nil
	}

	addresses, err := feature.Query(ctx, p.Store, `SELECT address FROM account WHERE
		quota_bytes AND used_bytes * 100 / quota_bytes >= ?1 OR quota_messages AND used_messages * 100 / quota_messages >= ?1
		OR id IN (SELECT account_id FROM preference WHERE name = ?2)`, engine.FirstText, relieved, mailpart.PrefQuotaNotice)

	for _, address := range addresses {
		err = errors.Join(err, p.warnOfQuota(ctx, address))
	}
	return err
}

func (p Accounts) warnOfQuota(ctx context.Context, address string) error {
	a, err := p.Store.AccountByAddress(ctx, address)
	if err != nil {
		return err
	}

	preferences, err := p.Store.Preferences(ctx, a.ID)
	warned := preferences[mailpart.PrefQuotaNotice] != ""
	switch {
	case err != nil:
		return err
	case warned && a.PercentUsed() < relieved:
		return p.Store.SetPreference(ctx, a.ID, mailpart.PrefQuotaNotice, "")
	case warned || !a.NearlyFull():
		return nil
	}

	// A notice would end a mirror, so it waits until something else has.
	if mirror, err := p.Store.Mirror(a.ID).State(ctx); err != nil || mirror.User != "" && !mirror.Changed {
		return err
	}

	// The mark comes first: a notice ignores the quota, so it must not be repeated.
	if err := p.Store.SetPreference(ctx, a.ID, mailpart.PrefQuotaNotice, "sent"); err != nil {
		return err
	}
	return p.sendQuotaNotice(ctx, a)
}

func (p Accounts) sendQuotaNotice(ctx context.Context, a storage.Account) error {
	t := notice.Texts(ctx, p.Store, a.ID)
	id := sha256.Sum256(fmt.Appendln(nil, "quota", a.ID, p.Now()))
	text := compose.Text(t("quota.text", a.Address, a.PercentUsed()))

	raw, composeErr := notice.Compose(id, p.Now(), a.Address, t("quota.subject"), text).Bytes()
	inbox, err := p.Store.Mailbox(ctx, a.ID, mailbox.Inbox)
	if err := cmp.Or(composeErr, err); err != nil {
		return err
	}

	content, err := p.Store.Prepare(ctx, bytes.NewReader(raw))
	if err != nil {
		return err
	}
	defer content.Close()
	return p.Store.AppendNotice(ctx, inbox.ID, content)
}
