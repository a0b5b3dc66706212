package correction

import (
	"context"
	"maps"
	"slices"
	"strings"

	"trivet/internal/feature/correction/state"
	"trivet/spam/threat"
	"trivet/storage"
	"trivet/storage/engine"
	"trivet/storage/message"
)

const (
	// A sender is allowed from the origins that leastKept of its newest keptExamined kept messages share.
	leastKept    = 3
	keptExamined = 10
	// maxRecipients bounds the recipients that count of one sent message.
	maxRecipients = 50
)

// learnRecipients records whom the user has written to, and allows the senders of answered messages.
func (im *imported) learnRecipients(ctx context.Context) error {
	known := map[string]storage.KnownSender{}
	for _, item := range im.sent {
		e, err := im.envelope(ctx, item.Message)
		if err != nil {
			return err
		}
		names := recipientsOf(e)
		for address, name := range names {
			if item.New && known[address].Name == "" && len(known) < importSurveyed {
				known[address] = storage.KnownSender{Account: im.account, Address: address, Name: name, How: storage.SenderWritten}
			}
		}
		answered, err := im.answeredBy(ctx, item.Message, slices.Collect(maps.Keys(names)))
		if err != nil {
			return err
		}
		im.allowed = append(im.allowed, answered...)
	}
	return im.Store.RememberSenders(ctx, slices.Collect(maps.Values(known)))
}

// recipientsOf returns the normalised display names of a message's recipients, by address.
func recipientsOf(e *message.Envelope) map[string]string {
	names := map[string]string{}
	for _, a := range slices.Concat(e.To, e.Cc, e.Bcc) {
		if address := addressOf(a); address != "" && len(names) < maxRecipients {
			names[address] = engine.Clip(threat.PlainName(message.DecodeHeader(a.Name)), storage.MaxReputationName)
		}
	}
	return names
}

// addressOf returns a mailbox's address in lower case, or "" if it has none that can be stored.
func addressOf(a message.Address) string {
	if a.Kind != message.Mailbox || a.Host == "" || !storable(a.Addr()) {
		return ""
	}
	return strings.ToLower(a.Addr())
}

// answeredBy returns the corrections for the message that a sent message answers.
func (im *imported) answeredBy(ctx context.Context, reply int64, recipients []string) ([]state.Correction, error) {
	parent, err := im.Store.Corrections.Parent(ctx, im.account, reply)
	if err != nil || parent == 0 || slices.ContainsFunc(im.junk, func(i state.Item) bool { return i.Message == parent }) {
		return nil, err
	}
	author, err := im.author(ctx, parent)
	if err != nil {
		return nil, err
	}
	if decided, err := im.decided(ctx, untagged(author)); decided || err != nil {
		return nil, err
	}
	return im.infer(ctx, state.Mark{Message: parent, Reply: reply, Recipients: strings.Join(recipients, " ")}), nil
}

// learnAuthors records whose mail the user has received, and allows those whose mail was answered or
// regularly kept.
func (im *imported) learnAuthors(ctx context.Context) error {
	wanted, err := im.byAuthor(ctx, im.wanted)
	if err != nil {
		return err
	}
	junked, err := im.byAuthor(ctx, im.junk)
	if err != nil {
		return err
	}
	var known []storage.KnownSender
	for author, items := range wanted {
		if slices.ContainsFunc(items, func(i state.Item) bool { return i.New }) {
			known = append(known, storage.KnownSender{Account: im.account, Address: author, How: storage.SenderSeen})
		}
	}
	junked = withoutTags(junked)
	for author := range junked {
		if err := im.withdraw(ctx, author); err != nil {
			return err
		}
	}
	for author, items := range withoutTags(wanted) {
		decided, err := im.decided(ctx, author)
		if err != nil {
			return err
		}
		if !decided && junked[author] == nil {
			im.allowAnswered(ctx, items)
			im.allowKept(ctx, items)
		}
	}
	return im.Store.RememberSenders(ctx, known)
}

// withdraw ends what the import allowed before an author's junk arrived, unless the user has written to
// that author.
func (im *imported) withdraw(ctx context.Context, author string) error {
	known, err := im.Store.Corrections.Sender(ctx, im.account, author)
	if err != nil || !slices.ContainsFunc(known.Corrections, func(c state.Correction) bool { return c.Cause == state.Imported }) {
		return err
	}
	how, err := im.Store.SenderKnownTo(ctx, im.account, author)
	if err != nil || how == storage.SenderWritten {
		return err
	}
	return im.Store.Corrections.Undo(ctx, im.account, author, state.Imported)
}

// withoutTags joins the messages of authors that differ only in their subaddress, newest first.
func withoutTags(byAuthor map[string][]state.Item) map[string][]state.Item {
	joined := map[string][]state.Item{}
	for author, items := range byAuthor {
		joined[untagged(author)] = append(joined[untagged(author)], items...)
	}
	for author, items := range joined {
		joined[author] = newest(items, len(items))
	}
	return joined
}

// allowAnswered allows the origins of the newest answered message of one author.
func (im *imported) allowAnswered(ctx context.Context, items []state.Item) {
	if i := slices.IndexFunc(items, func(i state.Item) bool { return i.Flags&storage.FlagAnswered != 0 }); i >= 0 {
		im.allowed = append(im.allowed, im.infer(ctx, state.Mark{Message: items[i].Message})...)
	}
}

// allowKept allows the usual origins of one author's messages. Unread ones count only beside imported
// junk, which shows that the inbox was sorted.
func (im *imported) allowKept(ctx context.Context, items []state.Item) {
	items = slices.DeleteFunc(items, func(i state.Item) bool { return i.Flags&storage.FlagSeen == 0 && len(im.junk) == 0 })
	if len(items) < leastKept {
		return
	}
	var each [][]state.Correction
	for _, item := range items[:min(len(items), keptExamined)] {
		each = append(each, im.infer(ctx, state.Mark{Message: item.Message}))
	}
	im.allowed = append(im.allowed, usual(each)...)
}

// usual returns the corrections that follow from at least [leastKept] of one author's messages.
func usual(each [][]state.Correction) (all []state.Correction) {
	counts := map[state.Origin]int{}
	for _, c := range slices.Concat(each...) {
		counts[c.Origin]++
		if counts[c.Origin] == leastKept {
			all = append(all, c)
		}
	}
	return all
}

// infer returns the corrections for an imported message. An unreadable message gives none.
func (im *imported) infer(ctx context.Context, mark state.Mark) []state.Correction {
	mark.Cause = state.Imported
	mark.At = im.at
	all, err := im.resolve(ctx, im.account, mark)
	if err != nil && ctx.Err() == nil {
		im.Log.Info("cannot read a message for spam training", "message", mark.Message, "error", err)
	}
	return all
}

// decided reports whether a sender has or had a correction, to which an import adds nothing.
func (im *imported) decided(ctx context.Context, address string) (bool, error) {
	known, err := im.Store.Corrections.Sender(ctx, im.account, address)
	return known.Undone || len(known.Corrections) > 0, err
}

func (im *imported) byAuthor(ctx context.Context, items []state.Item) (map[string][]state.Item, error) {
	all := map[string][]state.Item{}
	for _, item := range items {
		author, err := im.author(ctx, item.Message)
		if err != nil {
			return nil, err
		}
		if author != "" {
			all[author] = append(all[author], item)
		}
	}
	return all, nil
}

// author returns the first From address of a message, or "".
func (im *imported) author(ctx context.Context, id int64) (string, error) {
	e, err := im.envelope(ctx, id)
	if err != nil || len(e.From) == 0 {
		return "", err
	}
	return addressOf(e.From[0]), nil
}

// envelope returns the envelope of a message, which is empty if the message is gone.
func (im *imported) envelope(ctx context.Context, id int64) (*message.Envelope, error) {
	stored, err := im.Store.Corrections.Envelope(ctx, id)
	if len(stored) == 0 {
		return &message.Envelope{}, err
	}
	return message.ParseEnvelope(stored)
}
