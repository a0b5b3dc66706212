package mail

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"trivet/internal/mail/mailindex"
)

// prefReturned lists the messages whose snooze ended last, oldest first. A line has the content
// id, the date received and the time of the return.
const (
	prefReturned   = "mail.returned"
	returnedFormat = "%x %x %x\n"
	maxReturned    = 150
)

// returned lists the latest messages of an account whose snooze has ended.
func (s *Service) returned(ctx context.Context, account int64) (all []mailindex.Raise, _ error) {
	prefs, err := s.store.Preferences(ctx, account)
	for line := range strings.Lines(prefs[prefReturned]) {
		var content, received, at int64
		if _, err := fmt.Sscanf(line, returnedFormat, &content, &received, &at); err == nil {
			all = append(all,
				mailindex.Raise{Message: content, Received: time.Unix(received, 0), To: time.Unix(at, 0)})
		}
	}
	return all, err
}

// recordReturn notes that messages are about to return to the inbox.
func (s *Service) recordReturn(ctx context.Context, account int64, messages Selection) error {
	all, err := s.returned(ctx, account)
	if err != nil {
		return err
	}
	if err := s.scan(ctx, messages, 0, func(m Message) error {
		all = slices.DeleteFunc(all, func(r mailindex.Raise) bool { return r.Message == m.MessageID })
		all = append(all[max(0, len(all)-maxReturned+1):],
			mailindex.Raise{Message: m.MessageID, Received: m.InternalDate, To: s.now()})
		return nil
	}); err != nil {
		return err
	}
	var text []byte
	for _, r := range all {
		text = fmt.Appendf(text, returnedFormat, r.Message, r.Received.Unix(), r.To.Unix())
	}
	return s.store.SetPreference(ctx, account, prefReturned, string(text))
}
