package correction

import (
	"context"
	"slices"
	"strings"
	"time"

	"trivet/internal/feature/correction/state"
	"trivet/spam"
	"trivet/storage"
	"trivet/storage/message"
)

// acknowledgeWithin is how soon after a message's arrival a program's reply is taken for a trigger's.
const acknowledgeWithin = time.Minute

// replied reports whether the submission in a mark is a person's reply to m.
func (s Service) replied(ctx context.Context, account int64, mark state.Mark, m *spam.Message) (bool, error) {
	reply, err := s.read(ctx, mark.Reply)
	if reply == nil || isReportOrResent(reply) || !reachesAuthor(m, strings.Fields(mark.Recipients)) {
		return false, err
	}
	switch strings.ToLower(reply.Field("Auto-Submitted")) { // RFC 3834
	case "", "no":
		return true, nil
	case "auto-generated": // all mail of outboxes, whether staff or a trigger wrote it
		return s.deliberate(ctx, account, mark, m)
	}
	return false, nil
}

// deliberate reports whether a program's reply to m is more than an acknowledgement, which would only
// repeat the filter's verdict. Triggers answer at once, and see no junk.
func (s Service) deliberate(ctx context.Context, account int64, mark state.Mark, m *spam.Message) (bool, error) {
	hop := m.Field("Received")
	arrived, known := message.ParseDate(hop[strings.LastIndexByte(hop, ';')+1:])
	if known && time.UnixMilli(mark.At).Sub(arrived) > acknowledgeWithin {
		return true, nil
	}
	verdict, err := s.Store.SpamVerdict(ctx, mark.Message, account)
	if storage.KindOf(err) == storage.KindNotFound {
		return false, nil
	}
	return verdict.Action == spam.Junk.String(), err
}

func isReportOrResent(m *spam.Message) bool {
	return m.Field("Resent-From") != "" || strings.HasPrefix(strings.ToLower(m.Field("Content-Type")), "multipart/report")
}

// reachesAuthor reports whether mail to recipients is a reply to m. Clients also set In-Reply-To when
// they forward a message, for instance to report it.
func reachesAuthor(m *spam.Message, recipients []string) bool {
	targets := append(message.ParseAddressList(m.Field("Reply-To")), m.Author...)
	return slices.ContainsFunc(targets, func(a message.Address) bool {
		return slices.Contains(recipients, strings.ToLower(a.Addr()))
	})
}
