package antispam

import (
	"bytes"
	"context"
	"crypto/sha256"
	"fmt"
	"slices"
	"strings"
	"time"

	"trivet/internal/mail/compose"
	"trivet/internal/mail/notice"
	"trivet/internal/mail/submit"
	"trivet/internal/node/entrance"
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

// digestEntry is a message that a digest lists.
type digestEntry struct {
	arrived       time.Time
	from, subject string
	path          string // of the page that releases it
}

// sendDigest sends an account a list of the messages that arrived in Junk or were challenged since the
// last digest, and returns their number. It sends nothing if there are none. At most one digest is
// delivered for each key.
func (s *Service) sendDigest(
	ctx context.Context, c storage.SpamChoice, now time.Time, key string,
) (int, error) {
	since := time.Unix(lastDigest(c, now)*clock.SecondsOfDay, 0).Add(digestHour * time.Hour)
	if oldest := now.Add(-digestReach); since.Before(oldest) {
		since = oldest
	}

	links, err := s.Links(ctx)
	if err != nil {
		return 0, err
	}
	junk, err := s.junkEntries(ctx, links, c.Account, since, now)
	if err != nil {
		return 0, err
	}
	challenged, err := s.challengedEntries(ctx, links, c.Account, since)
	if err != nil || len(junk)+len(challenged) == 0 {
		return 0, err
	}

	subject, text, err := s.digestText(notice.Texts(ctx, s.Store, c.Account), junk, challenged)
	if err != nil {
		return 0, err
	}

	id := sha256.Sum256(fmt.Appendf(nil, "spam digest %d %s", c.Account, key))
	m, err := notice.Compose(id, now, c.Address, subject, compose.Text(text)).Bytes()
	if err == nil {
		err = entrance.New(s.Replica).SendOwn(ctx, submit.Own{Kind: submit.Digest, ID: id, To: c.Address,
			Text: bytes.NewReader(m)})
	}
	if err != nil {
		return 0, err
	}
	return len(junk) + len(challenged), nil
}

// junkEntries returns the messages that arrived in an account's Junk after since, the newest first.
func (s *Service) junkEntries(
	ctx context.Context, links pages.Links, account int64, since, now time.Time,
) (all []digestEntry, _ error) {
	boxes, err := s.Store.Mailboxes(ctx, account)
	i := slices.IndexFunc(boxes, func(box storage.Mailbox) bool { return box.SpecialUse == storage.UseJunk && box.Messages > 0 })
	if err != nil || i < 0 {
		return nil, err
	}

	box := boxes[i]
	newest, err := s.Store.Newest(ctx, box.ID, digestScan)
	if err != nil {
		return nil, err
	}
	items, err := s.Store.Items(ctx, box.ID, []storage.Range{newest}, storage.FieldEnvelope, 0)
	if err != nil {
		return nil, err
	}

	for _, item := range slices.Backward(items) {
		if len(all) == maxDigest || item.SaveDate.Before(since) {
			continue
		}
		envelope, err := message.ParseEnvelope(item.Envelope)
		if err != nil {
			continue
		}

		from, _ := authorText(envelope)
		token := links.Junk(pages.Junk{Account: account, Mailbox: box.ID, UID: item.UID, Expires: now.Add(digestLinks)})
		all = append(all, digestEntry{item.SaveDate, from, message.DecodeHeader(envelope.Subject), "/release/" + token})
	}
	return all, nil
}

// challengedEntries returns the messages that have waited for an account since some time, the newest first.
func (s *Service) challengedEntries(
	ctx context.Context, links pages.Links, account int64, since time.Time,
) (all []digestEntry, _ error) {
	waiting, err := s.Challenged.Waiting(ctx, account)
	if err != nil {
		return nil, err
	}

	for _, k := range waiting {
		if !k.Created.Before(since) {
			all = append(all, digestEntry{k.Created, authorOfKept(k), k.Subject, "/release/" + links.Waiting(k.ID, account)})
		}
	}
	return all, nil
}

// digestText returns the subject and the text of a digest.
func (s *Service) digestText(t notice.Translator, junk, challenged []digestEntry) (subject, text string, _ error) {
	var subjects []string
	var b strings.Builder
	for _, section := range []struct {
		entries               []digestEntry
		subject, text, action string
	}{
		{junk, t("digest.subject", len(junk)), t("digest.text", int(digestLinks.Hours()/24)), t("digest.release")},
		{challenged, t("digest.challenged-subject", len(challenged)), t("digest.challenged-text"), t("digest.deliver")},
	} {
		if len(section.entries) == 0 {
			continue
		}

		subjects = append(subjects, section.subject)
		b.WriteString(section.text + "\n\n")
		for _, e := range section.entries {
			url, err := s.PageURL(e.path)
			if err != nil {
				return "", "", err
			}
			fmt.Fprintf(&b, "%s  %s\n  %s\n  %s %s\n\n",
				e.arrived.UTC().Format("2006-01-02 15:04"), digestLine(e.from), digestLine(e.subject), section.action, url)
		}
	}
	return strings.Join(subjects, "; "), b.String(), nil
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
