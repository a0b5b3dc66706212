package sql

import (
	"math"
	"slices"
	"strings"
	"time"

	"trivet/internal/mail/msgid"
	"trivet/storage/mailbox"
	"trivet/storage/message"
)

// replies indexes an account's replies in one direction, from the newest back to a time.
type replies struct {
	direction string
	since     time.Time
	to        map[string][]*reply // by each message id that they refer to; nil: nothing is read yet
}

// reply is a message that refers to others.
type reply struct {
	received time.Time
	partners []string
}

const (
	// replySlack is how much older than its message a reply may seem, as imported mail has its senders' times.
	replySlack = 24 * time.Hour
	// replyStep is how much further back than needed replies are read, to save scans.
	replyStep = 7 * 24 * time.Hour
	// maxReferences limits the references of a reply that count; the latest are kept.
	maxReferences = 20
)

// answered reports whether a message has the flag, or a reply in the other direction. Both must have a partner in
// common, so that neither a forward nor a bounce counts.
func (it *viewedItem) answered() (SQLValue, error) {
	if it.anyCopyHas(mailbox.FlagAnswered) {
		return true, nil
	}

	e, err := it.envelope()
	if err != nil {
		return nil, err
	}
	direction, err := it.direction()
	ids := msgid.Find(e.MessageID)
	if err != nil || direction == directionDraft || len(ids) == 0 {
		return false, err
	}

	index := &it.of.sent
	if direction == directionOut {
		index = &it.of.came
	}
	since := it.InternalDate.Add(-replySlack)
	if err := index.extend(it.of, since); err != nil || index.to[ids[0]] == nil {
		return false, err
	}

	partners := partnersIn(e, direction)
	isPartner := func(address string) bool {
		_, found := slices.BinarySearch(partners, address)
		return found
	}
	return slices.ContainsFunc(index.to[ids[0]], func(r *reply) bool {
		return !r.received.Before(since) && slices.ContainsFunc(r.partners, isPartner)
	}), nil
}

// partnersIn returns the addresses on the other side of a message, sorted and in lower case.
func partnersIn(e *message.Envelope, direction SQLValue) (partners []string) {
	all := slices.Concat(e.From, e.ReplyTo)
	if direction == directionOut {
		all = slices.Concat(e.To, e.Cc, e.Bcc)
	}

	for _, a := range all {
		if a.Kind == message.Mailbox {
			partners = append(partners, strings.ToLower(a.Addr()))
		}
	}
	slices.Sort(partners)
	return slices.Compact(partners)
}

// extend makes sure that the index reaches back to a time.
func (x *replies) extend(a *accountMail, since time.Time) error {
	if x.to == nil {
		x.to = map[string][]*reply{}
		x.since = latest
	}
	if !since.Before(x.since) {
		return nil
	}

	until := x.since
	x.since = since.Add(-replyStep)
	s := &itemScan{v: a.v, fields: mailbox.FieldEnvelope | mailbox.FieldThread | mailbox.FieldStructure,
		first: 1, last: math.MaxUint32, where: receivedBetween, args: []any{x.since.Unix(), until.Unix() - 1}}
	for _, box := range a.boxes {
		if direction := box.direction(); direction == "" || direction == x.direction {
			s.boxes = append(s.boxes, box)
		}
	}

	return s.each(a.ctx, func(it *viewedItem) error {
		if !a.adopt(it, nil) {
			return nil
		}
		return x.add(it)
	})
}

// add indexes a message if it is a person's reply in the direction of the index.
func (x *replies) add(it *viewedItem) error {
	e, err := it.envelope()
	if err != nil {
		return err
	}
	direction, err := it.direction()
	ids := slices.Compact(msgid.Find(it.Thread.References + e.InReplyTo))
	if err != nil || direction != x.direction || len(ids) == 0 {
		return err
	}
	if direction == directionIn {
		if automatic, err := it.isAutomatic(); automatic || err != nil {
			return err
		}
	}

	r := &reply{it.InternalDate, partnersIn(e, direction)}
	size := rowBytes + valueBytes*len(r.partners) + len(strings.Join(r.partners, ""))
	for _, id := range ids[max(len(ids)-maxReferences, 0):] {
		size += valueBytes + len(id)
		x.to[strings.Clone(id)] = append(x.to[id], r)
	}

	if !it.v.reserve(size) {
		return errTooMuchMail
	}
	return nil
}
