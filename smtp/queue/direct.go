package queue

import (
	"context"
	"errors"
	"io"
	"strings"

	"trivet/internal/base/textutil"
	"trivet/storage"
	"trivet/storage/directory"
)

// SendNow makes one attempt to deliver an ASCII message, using the usual routes and policies. It
// bypasses the queue, so it works even when the replicated state is not writable.
func (q *Queue) SendNow(ctx context.Context, from, to, message string) error {
	canonical, err := directory.CanonicalRecipient(to)
	if err != nil {
		return err
	}

	domain := textutil.DomainOf(canonical)
	w := &worker{q: q, ctx: ctx, domain: domain, legs: map[routeOptions]*leg{}}
	if w.senders, err = q.cfg.Store.SenderRoutes(ctx); err != nil {
		return err
	}

	t := &transaction{
		message:    storage.QueueMessage{Sender: from, UTF8: !textutil.IsASCII(to)},
		recipients: []storage.QueueRecipient{{Address: to, Domain: domain}},
		body:       &outgoing{source: textSource{strings.NewReader(message)}},
	}
	w.leg = w.legOf(w.routeOptionsOf(t.message))
	defer w.finish()
	defer w.drop()

	switch {
	case w.refusal != nil:
		return errors.New(w.refusal.String())
	case w.route.local:
		return errors.New(domain + " is hosted here")
	}

	if err := q.adapt(ctx, t, w.route.relay); err != nil {
		return err
	}
	if err := w.connect(t); err != nil {
		return err
	}

	w.transact(t)
	for sessions := 1; sessions < maxSessions && t.mayGoElsewhere(t.replies[0]); sessions++ {
		if w.nextServer(t) != nil {
			break
		}
		w.transact(t)
	}
	if !t.replies[0].positive() {
		return errors.New(t.replies[0].String())
	}
	return nil
}

type textSource struct{ *strings.Reader }

func (s textSource) WriteRange(w io.Writer, off, n int64) error {
	_, err := io.Copy(w, io.NewSectionReader(s, off, n))
	return err
}
