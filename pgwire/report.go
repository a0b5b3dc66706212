package pgwire

import (
	"cmp"
	"errors"
	"maps"
	"slices"
	"strings"

	"github.com/jackc/pgx/v5/pgproto3"

	"trivet/internal/pgsql/sqlfunc"
	"trivet/storage"
)

// applyReport records the values that a statement has drawn from sequences, for currval and lastval. r may
// be nil.
func (e *executor) applyReport(r *sqlfunc.Report) {
	if r == nil {
		return
	}

	if e.tx.context.Drawn == nil {
		e.tx.context.Drawn = map[int64]int64{}
	}
	maps.Copy(e.tx.context.Drawn, r.Drawn)
}

// raiseNotices sends the notices of a statement, which are in its report or else in its error.
func (s *session) raiseNotices(r *sqlfunc.Report, err error) {
	var notices []sqlfunc.Notice
	if failure, ok := errors.AsType[*storage.SQLError](err); ok && failure.Report != nil {
		notices = failure.Report.Notices
	}
	if r != nil {
		notices = slices.Concat(notices, r.Notices)
	}

	for _, notice := range notices {
		s.raise(notice)
	}
}

// severities lists the values of client_min_messages in rising order. INFO is always sent.
var severities = []string{"DEBUG", "LOG", "NOTICE", "WARNING", "ERROR", "INFO"}

// raise sends a message of RAISE, unless client_min_messages hides it.
func (s *session) raise(m sqlfunc.Notice) {
	least := strings.ToUpper(strings.TrimRight(cmp.Or(s.settings["client_min_messages"], "notice"), "12345"))
	if slices.Index(severities, m.Severity) < slices.Index(severities, least) {
		return
	}

	s.send(&pgproto3.NoticeResponse{Severity: m.Severity, SeverityUnlocalized: m.Severity, Code: m.State,
		Message: m.Message, Detail: m.Detail, Hint: m.Hint})
	_ = s.flushIfFull(100 + len(m.Message) + len(m.Detail) + len(m.Hint)) // the next write fails too
}
