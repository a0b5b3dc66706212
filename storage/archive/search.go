package archive

import (
	"cmp"
	"context"
	"math"
	"net/url"
	"slices"
	"strings"
	"time"

	"zombiezen.com/go/sqlite"

	"trivet/internal/mail/filter"
	"trivet/internal/mail/find"
	"trivet/storage/directory"
	"trivet/storage/engine"
	"trivet/storage/mailbox"
	"trivet/storage/message"
	"trivet/storage/search"
)

// Query chooses archived messages of a domain.
type Query struct {
	Domain       string
	Text         string // words that must all occur in header, text, documents or recipients
	Account      string // the account that held the message
	Since, Until string // days of the Date field, as 2026-01-31, both included
	After        int64  // [Found.Next] of the page before
}

// String formats the query for the access log.
func (q Query) String() string {
	given := url.Values{}
	for name, value := range map[string]string{
		"text": q.Text, "account": q.Account, "since": q.Since, "until": q.Until,
	} {
		if value != "" {
			given.Set(name, value)
		}
	}
	return given.Encode()
}

// Message is an archived message.
type Message struct {
	ID          int64     `json:"id"`
	Date        time.Time `json:"date"`
	From        string    `json:"from"`
	Subject     string    `json:"subject"`
	Accounts    []string  `json:"accounts"`
	Recipients  []string  `json:"recipients"` // envelope recipients, if the message was sent from here
	SHA256      string    `json:"sha256"`
	SealedUntil time.Time `json:"sealed_until,omitzero"` // zero: only a hold keeps it
}

// Found is a page of results, the last archived first.
type Found struct {
	Messages []Message `json:"messages"`
	Next     int64     `json:"next,omitempty"` // 0: the search is complete
}

// maxRead bounds the messages that are read for one page.
const maxRead = 5000

// Search logs an auditor's query and answers it.
func (s *Store) Search(ctx context.Context, auditor int64, q Query) (Found, error) {
	found := Found{Messages: []Message{}}
	domain, err := s.admit(ctx, access{q.Domain, auditor, "search", q.String()})
	if err != nil {
		return found, err
	}
	words := filter.Compile(allWords(q.Text))
	all, err := s.candidates(ctx, domain, q, words)
	if err != nil {
		return found, engine.ReadError("search the archive", err)
	}
	for i, c := range all {
		if i == maxRead || len(found.Messages) == Page {
			found.Next = all[i-1].id
			break
		}

		missing := words
		if c.rest != nil {
			missing = filter.Compile(allWords(*c.rest))
		}
		matching, err := s.match(ctx, domain, c.id, missing)
		if err != nil {
			return found, engine.ReadError("search the archive", err)
		}
		found.Messages = append(found.Messages, matching...)
	}
	return found, nil
}

// candidate is a message that may match a search.
type candidate struct {
	id   int64
	rest *string // the words that its envelope's recipients lack; nil if they have none of the words
}

// newCandidate looks for words among the recipients, because the message itself does not name those of Bcc.
func newCandidate(id int64, recipients, text string) candidate {
	recipients = strings.ToLower(recipients)
	words := strings.Fields(text)
	rest := slices.DeleteFunc(words, func(word string) bool { return strings.Contains(recipients, strings.ToLower(word)) })
	if len(rest) == len(words) {
		return candidate{id: id}
	}
	return candidate{id, new(strings.Join(rest, " "))}
}

// candidates returns the next messages that neither their metadata nor the search index excludes.
func (s *Store) candidates(
	ctx context.Context, domain int64, q Query, words *filter.Matcher,
) (all []candidate, err error) {
	since, sinceErr := time.Parse(time.DateOnly, cmp.Or(q.Since, "0001-01-01"))
	until, untilErr := time.Parse(time.DateOnly, cmp.Or(q.Until, "9999-12-31"))
	if sinceErr != nil || untilErr != nil {
		return nil, engine.Fail("search the archive", engine.KindInvalid,
			"write a date as 2026-01-31")
	}
	if q.Account != "" {
		if q.Account, err = directory.Canonical(q.Account); err != nil {
			return nil, err
		}
	}
	indexed, mark, err := s.narrow(words.Index())
	if err != nil {
		return nil, err
	}
	err = s.engine.Read(ctx, func(c *engine.Conn) error {
		return c.Rows(`SELECT a.message_id, group_concat(a.recipients, ' ') FROM archived a
			JOIN message m ON m.id = a.message_id WHERE a.domain_id = ?1 AND a.message_id < ?2
			AND (?3 IN ('', a.address)
			OR a.account_id = (SELECT id FROM account WHERE address = ?3))
			AND ifnull(m.sent, a.at / 1000) BETWEEN ?4 AND ?5 GROUP BY 1 ORDER BY 1 DESC`,
			func(st *sqlite.Stmt) bool {
				m := newCandidate(st.ColumnInt64(0), st.ColumnText(1), q.Text)
				if _, has := slices.BinarySearch(indexed, m.id); has || m.id > mark || m.rest != nil {
					all = append(all, m)
				}
				return len(all) <= maxRead
			}, domain, cmp.Or(q.After, math.MaxInt64), q.Account, since.Unix(),
			until.AddDate(0, 0, 1).Unix()-1)
	})
	return all, err
}

// allWords returns the filter for messages that have each word of a text somewhere.
func allWords(text string) (all filter.And) {
	const places = filter.Anywhere | filter.From | filter.Recipients
	for word := range strings.FieldsSeq(text) {
		all = append(all, filter.Text{In: places, Value: word})
	}
	return all
}

func (s *Store) narrow(q search.Query) (ids []int64, mark int64, err error) {
	if !q.Narrows() {
		return nil, 0, nil
	}
	return mailbox.Index(s.mailboxes).Search(q)
}

// match returns a message if it has all the words.
func (s *Store) match(
	ctx context.Context, domain, id int64, words *filter.Matcher,
) ([]Message, error) {
	if words.Needs() > filter.NeedMetadata {
		if has, err := s.has(ctx, id, words); err != nil || !has {
			return nil, err
		}
	}
	return engine.List(ctx, s.engine, `SELECT m.id, ifnull(m.sent * 1000, min(a.at)),
		group_concat(a.address, ' '), group_concat(a.recipients, ' '), lower(hex(m.hash)),
		max(a.until), m.envelope, m.structure FROM archived a JOIN message m ON m.id = a.message_id
		WHERE a.domain_id = ? AND a.message_id = ? GROUP BY m.id`, scanMessage, domain, id)
}

func scanMessage(st *sqlite.Stmt) Message {
	m := Message{ID: st.ColumnInt64(0), Date: engine.Millis(st.ColumnInt64(1)),
		Accounts: strings.Fields(st.ColumnText(2)), Recipients: strings.Fields(st.ColumnText(3)),
		SHA256: st.ColumnText(4)}
	if until := st.ColumnInt64(5); until != 0 {
		m.SealedUntil = engine.Millis(until)
	}
	e, err := message.ReadEnvelope(engine.ColumnBytes(st, 6), engine.ColumnBytes(st, 7))
	if err != nil {
		return m // the message is still listed and can be opened
	}
	m.Subject = message.DecodeHeader(e.Subject)
	if len(e.From) > 0 {
		m.From = e.From[0].Addr()
	}
	return m
}

// has reports whether a message has all the words. A damaged message is listed rather than hidden.
func (s *Store) has(ctx context.Context, id int64, words *filter.Matcher) (bool, error) {
	items, err := engine.List(ctx, s.engine, "SELECT envelope, structure FROM message WHERE id = ?",
		func(st *sqlite.Stmt) *mailbox.Item {
			return &mailbox.Item{MessageID: id,
				Envelope: engine.ColumnBytes(st, 0), Structure: engine.ColumnBytes(st, 1)}
		}, id)
	if err != nil || len(items) == 0 {
		return false, err
	}
	has, err := find.Match(ctx, words, items[0], s.engine.OpenBody)
	if err != nil && ctx.Err() == nil && engine.KindOf(err) != engine.KindUnavailable {
		s.engine.Logger().Warn("an archived message cannot be searched", "message", id, "error", err)
		return true, nil
	}
	return has, err
}
