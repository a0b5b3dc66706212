package spam

import (
	"slices"
	"strings"

	"zombiezen.com/go/sqlite"

	"trivet/storage/engine"
	"trivet/storage/message"
)

// ReasonProven is the name of the verdict reason for a message that passed DMARC. The last word of
// its text is the organisational domain.
const ReasonProven = "dmarc.pass"

// ReasonSigned replaces [ReasonProven] for a domain that signed the message but has no DMARC
// record.
const ReasonSigned = "dkim.aligned"

// learnReputation corrects an author's reputation after a user labels a message, by moving one
// count from the opposite label. It applies only to lessons within the account's quota (see
// [SpamShare]), and only to authenticated authors, so that a forgery cannot damage a reputation.
func learnReputation(t *engine.Tx, l LearnedItem) error {
	if !l.Charged || len(l.Hash) != SpamHashSize {
		return nil
	}
	var id int64
	var envelope []byte
	last := append(slices.Clone(l.Hash), slices.Repeat([]byte{0xff}, SpamHashSize)...)
	found, err := t.DB.Row("SELECT id, envelope FROM message WHERE hash BETWEEN ? AND ?",
		func(st *sqlite.Stmt) {
			id, envelope = st.ColumnInt64(0), engine.ColumnBytes(st, 1)
		}, l.Hash, last)
	if err != nil || !found {
		return err
	}
	if repeats, err := repeatsVerdict(t, l, id); repeats || err != nil {
		return err
	}
	text := ""
	proven, err := t.DB.Row(
		`SELECT text FROM spam_reason WHERE message_id = ? AND account_id = ?
		AND (name = ? OR name = ? AND ?)`,
		func(st *sqlite.Stmt) { text = st.ColumnText(0) },
		id, l.Account, ReasonProven, ReasonSigned, t.Level >= personalLevel)
	if err != nil || !proven {
		return err
	}
	counts := []ReputationCount{
		{Kind: ReputationDomain, Name: text[strings.LastIndexByte(text, ' ')+1:]}}
	if address := authorOf(envelope); address != "" {
		counts = append(counts, ReputationCount{Kind: ReputationAddress, Name: address})
	}
	for i := range counts {
		counts[i].Wanted, counts[i].Unwanted = ReputationUnit, -ReputationUnit
		if l.Unwanted {
			counts[i].Wanted, counts[i].Unwanted = -ReputationUnit, ReputationUnit
		}
	}
	_, err = applyCountReputation(t, counts)
	return err
}

// repeatsVerdict reports whether a message's first lesson calls spam what the filter has put into Junk.
// Clients set that keyword by themselves.
func repeatsVerdict(t *engine.Tx, l LearnedItem, message int64) (bool, error) {
	if t.Level < repeatedVerdictLevel || !l.Unwanted {
		return false, nil
	}
	return t.DB.Row(`SELECT 1 FROM spam_verdict WHERE message_id = ?1 AND account_id = ?2 AND action = 'junk'
		AND NOT EXISTS (SELECT 1 FROM spam_learned WHERE account_id = ?2 AND hash = ?3)`, nil, message, l.Account, l.Hash)
}

// authorOf returns the first From address of a stored envelope in lower case, or "".
func authorOf(envelope []byte) string {
	e, err := message.ParseEnvelope(envelope)
	if err != nil {
		return ""
	}
	for _, a := range e.From {
		if a.Kind == message.Mailbox && a.Host != "" {
			return strings.ToLower(a.Addr())
		}
	}
	return ""
}
