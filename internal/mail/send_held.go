package mail

import (
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"strings"
	"time"

	"trivet/internal/base/work"
	"trivet/internal/mail/compose"
	"trivet/internal/mail/notice"
	"trivet/internal/mail/submissions"
	"trivet/internal/mail/submit"
	"trivet/storage"
)

// maxHoldAttempts is how often a held message is tried. The growing pauses add up to more than two
// hours, which outlasts an hourly limit.
const maxHoldAttempts = 60

var holdBackoff = work.Backoff{First: retryAfter, Max: time.Hour, Linear: true}

// releaseDue sends the messages that [User.Send] has held until now.
func (s *Service) releaseDue(ctx context.Context) error {
	if s.submissions == nil {
		return nil
	}
	due, err := s.submissions.Due(ctx, s.now(), sendBatch)
	for _, h := range due {
		err := work.Recover(ctx, func(ctx context.Context) error { return s.release(ctx, h) })
		if err != nil && ctx.Err() == nil {
			next := s.now().Add(holdBackoff.After(h.Attempts + 1))
			s.log.Warn("cannot send a held message; will retry", "account", h.Account,
				"error", errors.Join(err, s.submissions.Postpone(ctx, h.Trace, next)))
		}
	}
	return err
}

// release sends a held message with its author's current rights, or returns it to the author.
func (s *Service) release(ctx context.Context, h submissions.Hold) error {
	account, err := s.store.Account(ctx, h.Account)
	if err != nil {
		return err
	}
	err = s.For(account).sendHeld(ctx, h)
	refusal, refused := errors.AsType[*submit.Error](err)
	if err != nil && h.Attempts >= maxHoldAttempts || refused && !refusal.Temporary() {
		return s.returnHeld(ctx, account, h, cmp.Or(refusal, submit.Temporary(err)))
	}
	return err
}

func (u *User) sendHeld(ctx context.Context, h submissions.Hold) error {
	switch {
	case h.Problem != "":
		return &submit.Error{Code: 554, Enhanced: [3]int{5, 3, 0}, Text: h.Problem}
	case u.Account.Disabled:
		return errDisabled
	}
	var e Envelope
	if err := json.Unmarshal([]byte(h.Envelope), &e); err != nil {
		return err
	}
	s := u.service
	request, err := u.request(ctx, h.Identity, nil)
	if err == nil {
		_, err = e.addTo(&request, s.now())
	}
	if err != nil {
		return err
	}
	body, err := s.store.OpenBody(ctx, h.Content)
	if err != nil {
		return err
	}
	defer body.Close()
	request.ID = h.Trace
	err = s.sendWith(ctx, request, body, func(ctx context.Context, all []storage.Delivery) error {
		return s.submissions.Release(ctx, h.Trace, "", all)
	})
	if err == nil {
		u.showToDelegator(ctx, request.User.ID, body)
	}
	return err
}

// returnHeld ends a hold with a notice that has the message attached, because the client has
// usually moved it to Sent or deleted it. If the message stays unreadable, the notice names its
// recipients instead.
func (s *Service) returnHeld(ctx context.Context, author storage.Account, h submissions.Hold, reason *submit.Error) error {
	t := notice.Texts(ctx, s.store, author.ID)
	prepare := func(parts ...compose.Part) ([]storage.Delivery, error) {
		id := sha256.Sum256([]byte("unsent " + h.Trace))
		m := notice.Compose(id, s.now(), author.Address, t("unsent.subject"), compose.Mixed(parts...))
		return piped(m.Write, func(text io.Reader) ([]storage.Delivery, error) {
			return s.sender.PrepareOwn(ctx, submit.Own{Kind: submit.ReturnedDraft, ID: id, To: author.Address, Text: text,
				Trail: storage.Trail{ID: h.Trace + "-notice", Via: "notice"}})
		})
	}

	all, err := prepare(compose.Text(t("unsent.attached", reason.Text)),
		compose.AttachedMessage("", s.opener(ctx, h.Content)))
	if err != nil && h.Attempts >= maxHoldAttempts {
		all, err = prepare(compose.Text(t("unsent.unreadable", recipientsOfHold(h))))
	}
	if err != nil {
		return err
	}
	for _, d := range all {
		defer d.Content.Close()
	}

	reply := fmt.Sprintf("%d %s %s", reason.Code, reason.Status(), reason.Text)
	return s.submissions.Release(ctx, h.Trace, reply, all)
}

// opener returns a function that opens a stored message.
func (s *Service) opener(ctx context.Context, content int64) compose.Opener {
	return func() (io.ReadCloser, error) {
		body, err := s.store.OpenBody(ctx, content)
		if err != nil {
			return nil, err
		}
		return struct {
			io.Reader
			io.Closer
		}{io.NewSectionReader(body, 0, body.Size()), body}, nil
	}
}

func recipientsOfHold(h submissions.Hold) string {
	var e Envelope
	_ = json.Unmarshal([]byte(h.Envelope), &e) // Send has encoded it
	addresses := make([]string, len(e.To))
	for i, to := range e.To {
		addresses[i] = to.Address
	}
	return strings.Join(addresses, ", ")
}
