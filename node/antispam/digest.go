package antispam

import (
	"bytes"
	"context"
	"crypto/sha256"
	"fmt"
	"strings"
	"time"

	"trivet/internal/mail/compose"
	"trivet/internal/mail/notice"
	"trivet/node/clock"
	"trivet/storage"
	"trivet/storage/message"
	pages "trivet/web/release"
)

// Limits of digests.
const (
	// digestHour is the UTC hour from which each day's digests are sent.
	digestHour = 5
	// A digest lists at most maxDigest messages, found among the newest digestScan in Junk.
	maxDigest  = 100
	digestScan = 2000
	// digestReach is the furthest that a digest looks back.
	digestReach = 7 * 24 * time.Hour
	// digestLinks is how long the links in a digest are valid.
	digestLinks   = 14 * 24 * time.Hour
	maxDigestText = 120 // characters of a sender or a subject
)

func canonicalSender(address string) string { return strings.ToLower(address) }

// sendDigests sends the digests that are due. It runs on the leader. An account's digest for a day
// has a fixed transaction ID, so a retry or a second leader does not deliver it twice.
func (s *Service) sendDigests(ctx context.Context, now time.Time) {
	if now.UTC().Hour() < digestHour {
		return
	}
	day := now.Unix() / clock.SecondsOfDay
	choices, err := s.Store.SpamChoices(ctx)
	if err != nil {
		s.Log.Warn("digests cannot be sent", "error", err)
		return
	}
	for _, c := range choices {
		if !c.Digest || lastDigest(c, now) >= day {
			continue
		}
		_, err := s.sendDigest(ctx, c, now, fmt.Sprint(day))
		s.metrics.Spam.Digested(err)
		if err != nil && ctx.Err() == nil {
			s.Log.Warn("cannot send the spam digest", "account", c.Address, "error", err)
			continue
		}
		if err := s.noteDigest(ctx, c.Account, day); err != nil && ctx.Err() == nil {
			s.Log.Warn("cannot record that the spam digest was sent", "account", c.Address, "error", err)
		}
	}
}

// lastDigest returns the day of an account's last digest, or 0 if a clock far ahead has recorded it.
func lastDigest(c storage.SpamChoice, now time.Time) int64 {
	if c.Digested > now.Unix()/clock.SecondsOfDay+1 {
		return 0
	}
	return c.Digested
}

// noteDigest records the day of an account's last digest. It rereads the account's options, which
// may have changed while other digests were sent.
func (s *Service) noteDigest(ctx context.Context, account, day int64) error {
	choice, err := s.Store.SpamChoiceOf(ctx, account)
	if err != nil {
		return err
	}
	choice.Digested = day
	return s.Store.SetSpamChoice(ctx, choice)
}

// sendDigest delivers to an account's INBOX a list of the messages that arrived in Junk since the
// last digest, and returns their number. It sends nothing if there are none. At most one digest is
// delivered for each key.
func (s *Service) sendDigest(
	ctx context.Context, c storage.SpamChoice, now time.Time, key string,
) (int, error) {
	since := time.Unix(lastDigest(c, now)*clock.SecondsOfDay, 0).Add(digestHour * time.Hour)
	if oldest := now.Add(-digestReach); since.Before(oldest) {
		since = oldest
	}
	boxes, err := s.Store.Mailboxes(ctx, c.Account)
	if err != nil {
		return 0, err
	}
	listed := 0
	for _, box := range boxes {
		if box.SpecialUse != storage.UseJunk || box.Messages == 0 {
			continue
		}
		text, count, err := s.digestText(ctx, c, box, since, now)
		if err != nil || count == 0 {
			return 0, err
		}
		if err := s.deliverDigest(ctx, c, now, key, text, count); err != nil {
			return 0, err
		}
		listed += count
	}
	return listed, nil
}

// digestText formats the messages that arrived in box after since, and returns their number.
func (s *Service) digestText(
	ctx context.Context, c storage.SpamChoice, box storage.Mailbox, since, now time.Time,
) (string, int, error) {
	links, err := s.Links(ctx)
	if err != nil {
		return "", 0, err
	}
	first := uint32(1)
	if box.UIDNext > digestScan {
		first = box.UIDNext - digestScan
	}
	items, err := s.Store.Items(ctx, box.ID, []storage.Range{{
		First: first,
		Last:  box.UIDNext,
	}}, storage.FieldEnvelope, 0)
	if err != nil {
		return "", 0, err
	}
	t := notice.Texts(ctx, s.Store, c.Account)
	var b strings.Builder
	count := 0
	for i := len(items) - 1; i >= 0 && count < maxDigest; i-- {
		if items[i].SaveDate.Before(since) {
			continue
		}
		envelope, err := message.ParseEnvelope(items[i].Envelope)
		if err != nil {
			continue
		}
		token := links.Junk(pages.Junk{
			Account: c.Account,
			Mailbox: box.ID,
			UID:     items[i].UID,
			Expires: now.Add(digestLinks),
		})
		url, err := s.PageURL("/release/" + token)
		if err != nil {
			return "", 0, err
		}
		from, _ := authorText(envelope)
		fmt.Fprintf(&b, "%s  %s\n  %s\n  %s %s\n\n",
			items[i].SaveDate.UTC().Format("2006-01-02 15:04"), digestLine(from),
			digestLine(message.DecodeHeader(envelope.Subject)), t("digest.release"), url)
		count++
	}
	return b.String(), count, nil
}

// digestLine shortens untrusted text to one line, and defuses anything that looks like a link.
func digestLine(text string) string {
	text = strings.NewReplacer("://", ": //", "www.", "www ").Replace(
		strings.Join(strings.Fields(text), " "))
	if runes := []rune(text); len(runes) > maxDigestText {
		text = string(runes[:maxDigestText]) + "…"
	}
	if text == "" {
		return "-"
	}
	return text
}

// deliverDigest puts a digest into the account's INBOX.
func (s *Service) deliverDigest(
	ctx context.Context, c storage.SpamChoice, now time.Time, key, list string, count int,
) error {
	id := sha256.Sum256(fmt.Appendf(nil, "spam digest %d %s", c.Account, key))
	t := notice.Texts(ctx, s.Store, c.Account)
	text := t("digest.text", int(digestLinks.Hours()/24)) + "\n\n" + list
	m, err := notice.Compose(id, now, c.Address, t("digest.subject", count), compose.Text(text)).Bytes()
	if err != nil {
		return err
	}
	content, err := s.Store.Prepare(ctx, bytes.NewReader(m))
	if err != nil {
		return err
	}
	defer content.Close()
	_, err = s.Store.Deliver(ctx, storage.Delivery{
		Transaction: id,
		Content:     content,
		Received:    now,
		Recipients:  []int64{c.Account},

		Unforwardable: true, // its links need no login
	})
	return err
}
