package spam

import (
	"context"
	"fmt"
	"slices"
	"time"

	"zombiezen.com/go/sqlite"

	"trivet/internal/spam/junkmove"
	"trivet/internal/spam/junkword"
	"trivet/storage/engine"
	"trivet/storage/mailbox"
)

// Limits of lessons.
const (
	MaxWaitingLessons = 5000 // per account; further lessons are dropped
	maxChangeLessons  = 500  // per move, copy or change of flags
	MaxLessonBatch    = 64   // lessons per command
	MaxLessonFeatures = 64 << 10
	// MaxLearned is the number of learned messages remembered per account. Older ones could be
	// learned again.
	MaxLearned   = 20_000
	SpamHashSize = 16 // bytes of the SHA-256 prefix that identifies a learned message
	opTrain      = "learn"
)

// The quota on an account's contributions to the server-wide model.
const (
	// SpamShare is an account's initial and maximum quota, in lessons.
	SpamShare = 200
	// SpamShareDay is the number of lessons by which the quota refills each day.
	SpamShareDay  = 5
	spamShareUnit = 1000
)

// LessonSource names the action that caused a lesson.
type LessonSource string

// The sources of lessons.
const (
	LessonMoved    LessonSource = "moved"    // into or out of Junk
	LessonKeyword  LessonSource = "keyword"  // $Junk, $NotJunk
	LessonAnswered LessonSource = "answered" // \Answered was set
	LessonButton   LessonSource = "button"   // in the webmail
	LessonCommand  LessonSource = "command"  // trivet spam learn
	LessonKept     LessonSource = "kept"     // read, and left in INBOX
	LessonDeleted  LessonSource = "deleted"  // suspicious, and deleted unread
	LessonAgain    LessonSource = "again"    // relearned after the models were reset
	LessonImported LessonSource = "imported" // into the inbox, an archive or Junk
)

// SpamLesson is a message to be learned.
type SpamLesson struct {
	ID       int64        `cbor:"-"`
	Account  int64        `cbor:"1,keyasint"` // 0 trains only the server-wide model
	Message  int64        `cbor:"2,keyasint,omitempty"`
	Hash     []byte       `cbor:"3,keyasint,omitempty"` // hash of the message, when Message is 0
	Unwanted bool         `cbor:"4,keyasint,omitempty"`
	Source   LessonSource `cbor:"5,keyasint"`
	Features []byte       `cbor:"6,keyasint,omitempty"` // when Message is 0
	// Before is the label with which the message was learned earlier, if any.
	Before LearnedAs `cbor:"-"`
	// Shared means that the server-wide model also learned the message then.
	Shared bool `cbor:"-"`
}

// LearnedAs is the label with which a message was learned.
type LearnedAs uint8

// The labels of learned messages.
const (
	LearnedNot LearnedAs = iota
	LearnedHam
	LearnedSpam
)

// lessonQuota caches, for one command, how many more lessons each account may queue.
type lessonQuota map[int64]int

// add queues a lesson, unless the account's queue is full. For a stored message it uses that
// message's hash.
func (left lessonQuota) add(t *engine.Tx, l SpamLesson) error {
	id := t.NewID()
	if _, counted := left[l.Account]; !counted {
		remaining := 0
		if _, err := t.DB.Row("SELECT ?2 - count(*) FROM spam_lesson WHERE account_id = ?1",
			func(st *sqlite.Stmt) {
				remaining = st.ColumnInt(0)
			}, l.Account, MaxWaitingLessons); err != nil {
			return err
		}
		left[l.Account] = remaining
	}
	if left[l.Account] <= 0 {
		return nil
	}
	n, err := t.DB.Exec(`INSERT INTO spam_lesson (id, account_id, message_id, hash, unwanted,
		source, features, at)
		SELECT ?1, ?2, ?3, coalesce(substr(m.hash, 1, ?9), ?4), ?5, ?6, ?7, ?8 FROM (SELECT 1)
		LEFT JOIN message m ON m.id = ?3
		WHERE ?3 = 0 OR m.id IS NOT NULL`,
		id, l.Account, l.Message, l.Hash, l.Unwanted, string(l.Source), l.Features, t.At,
		SpamHashSize)
	left[l.Account] -= n
	return err
}

// addLessons queues lessons for stored messages of one account.
func addLessons(
	t *engine.Tx, account int64, messages []int64, unwanted bool, source LessonSource,
) error {
	if t.Level < filterLevel {
		return nil
	}
	remaining := lessonQuota{}
	for _, id := range messages[:min(len(messages), maxChangeLessons)] {
		if err := remaining.add(t, SpamLesson{Account: account, Message: id, Unwanted: unwanted,
			Source: source, Hash: []byte{}, Features: []byte{}}); err != nil {
			return err
		}
	}
	return nil
}

// learnMove queues lessons for messages whose move says whether they are junk.
func learnMove(t *engine.Tx, e mailbox.Transferred) error {
	meaning := junkmove.Of(t.Level, e)
	if meaning == junkmove.Nothing {
		return nil
	}
	return addLessons(t, e.Dest.AccountID, e.Messages, meaning == junkmove.Junk, LessonMoved)
}

// taughtBy reports whether a change of flags implies a lesson, and its label. flags is 0 if a keyword
// teaches it. Messages that already have that flag or keyword teach nothing new.
func taughtBy(b mailbox.StoringFlags) (flags mailbox.Flags, unwanted, teaches bool) {
	junk, wanted := junkword.Find(b.Keywords)
	switch {
	case b.Op == mailbox.FlagsRemove, b.Outsider:
	case junk != wanted:
		return 0, junk, true
	case b.Flags&mailbox.FlagAnswered != 0 && !junk:
		return mailbox.FlagAnswered, false, true
	}
	return 0, false, false
}

// learnFlags queues lessons for messages that are about to be marked as junk, not junk or answered.
func learnFlags(t *engine.Tx, b mailbox.StoringFlags) error {
	m := b.Mailbox
	flags, unwanted, teaches := taughtBy(b)
	if !teaches || t.Level < filterLevel || flags != 0 && m.SpecialUse == mailbox.UseJunk {
		return nil
	}
	var messages []int64
	for _, r := range b.UIDs {
		err := t.DB.Rows(`SELECT message_id, keywords FROM mailbox_message WHERE mailbox_id = ?
			AND uid BETWEEN ? AND ? AND modseq <= ? AND (? = 0 OR flags & ? = 0)`,
			func(st *sqlite.Stmt) bool {
				junk, wanted := junkword.Find(st.ColumnText(1))
				if flags != 0 || unwanted && !junk || !unwanted && !wanted {
					messages = append(messages, st.ColumnInt64(0))
				}
				return len(messages) < maxChangeLessons
			}, m.ID, r.First, r.Last, b.UnchangedSince, flags, flags)
		if err != nil {
			return err
		}
		if len(messages) >= maxChangeLessons {
			break
		}
	}
	source := LessonKeyword
	if flags != 0 {
		source = LessonAnswered
	}
	return addLessons(t, m.AccountID, messages, unwanted, source)
}

// AddLessons queues lessons, in as many commands as needed. It drops those of deleted accounts, and
// of accounts that already have [MaxWaitingLessons] queued.
func (s *Store) AddLessons(ctx context.Context, lessons []SpamLesson) error {
	for batch := range slices.Chunk(lessons, MaxLessonBatch) {
		for _, l := range batch {
			if len(l.Features) > MaxLessonFeatures || l.Message == 0 &&
				len(l.Hash) != SpamHashSize {
				return engine.Fail("queue lessons", engine.KindTooLarge, "")
			}
		}
		if err := s.engine.Decide(ctx, kindAddLessons, batch); err != nil {
			return err
		}
	}
	return nil
}

func applyAddLessons(t *engine.Tx, lessons []SpamLesson) (any, error) {
	if len(lessons) > MaxLessonBatch {
		return nil, engine.Fail("queue lessons", engine.KindTooLarge,
			fmt.Sprintf("train with at most %d messages at a time", MaxLessonBatch))
	}
	remaining := lessonQuota{}
	for _, l := range lessons {
		known, err := hasAccount(t, l.Account)
		if err != nil {
			return nil, err
		}
		if !known || len(l.Features) > MaxLessonFeatures {
			continue
		}
		l.Hash, l.Features = append([]byte{}, l.Hash...), append([]byte{}, l.Features...)
		if err := remaining.add(t, l); err != nil {
			return nil, err
		}
	}
	return nil, nil
}

// hasAccount reports whether an account exists. ID 0, the server-wide model, always does.
func hasAccount(t *engine.Tx, id int64) (bool, error) {
	if id == 0 {
		return true, nil
	}
	return t.DB.Row("SELECT 1 FROM account WHERE id = ?", nil, id)
}

// Lessons returns up to limit queued lessons, oldest first.
func (s *Store) Lessons(ctx context.Context, limit int) ([]SpamLesson, error) {
	return engine.List(ctx, s.engine,
		`SELECT l.id, l.account_id, l.message_id, l.hash, l.unwanted, l.source,
		l.features, d.unwanted, d.shared FROM spam_lesson l
		LEFT JOIN spam_learned d ON d.account_id = l.account_id AND d.hash = l.hash
		ORDER BY l.id LIMIT ?`, func(st *sqlite.Stmt) SpamLesson {
			l := SpamLesson{ID: st.ColumnInt64(0), Account: st.ColumnInt64(1),
				Message: st.ColumnInt64(2), Hash: engine.ColumnBytes(st, 3),
				Unwanted: st.ColumnBool(4), Source: LessonSource(st.ColumnText(5)),
				Features: engine.ColumnBytes(st, 6)}
			if st.ColumnType(7) != sqlite.TypeNull {
				l.Before, l.Shared = LearnedHam, st.ColumnBool(8)
				if st.ColumnBool(7) {
					l.Before = LearnedSpam
				}
			}
			return l
		}, limit)
}

// SpamShareOf returns how many more lessons an account may contribute to the server-wide model.
func (s *Store) SpamShareOf(ctx context.Context, account int64) (lessons int64, err error) {
	now := s.engine.Now().UnixMilli()
	err = s.engine.Read(ctx, func(c *engine.Conn) error {
		remaining, err := shareOf(c, account, now)
		lessons = remaining / spamShareUnit
		return err
	})
	return lessons, engine.ReadError("read share", err)
}

// shareOf returns an account's remaining quota, in thousandths of a lesson.
func shareOf(c *engine.Conn, account, now int64) (int64, error) {
	remaining := int64(SpamShare * spamShareUnit)
	_, err := c.Row("SELECT room, at FROM spam_share WHERE account_id = ?", func(st *sqlite.Stmt) {
		passed := max(0, now-st.ColumnInt64(1)) / 1000
		remaining = min(remaining,
			st.ColumnInt64(0)+passed*SpamShareDay*spamShareUnit/int64(24*time.Hour/time.Second))
	}, account)
	return remaining, err
}

// Training is the result of learning a batch of lessons.
type Training struct {
	Done   []int64       `cbor:"1,keyasint"` // IDs of the lessons to remove from the queue
	Labels []LearnedItem `cbor:"2,keyasint,omitempty"`
	Models []modelChange `cbor:"3,keyasint,omitempty"`
}

// LearnedItem records how a message was learned.
type LearnedItem struct {
	Account  int64  `cbor:"1,keyasint"`
	Hash     []byte `cbor:"2,keyasint"`
	Unwanted bool   `cbor:"3,keyasint,omitempty"`
	Shared   bool   `cbor:"4,keyasint,omitempty"` // the server-wide model learned it too
	Charged  bool   `cbor:"5,keyasint,omitempty"` // counts against the account's quota
}

// Change adds the difference between two versions of a model to t.
func (t *Training) Change(before, after SpamModel) {
	t.Models = append(t.Models, modelChange{after.Account, after.Ham, after.Spam, after.Head,
		SpamDelta(before.Slots, after.Slots)})
}

// Train commits a training result. It fails with KindExists if another leader has already learned
// one of the lessons, and with KindTooLarge if an account would exceed its quota for the
// server-wide model.
func (s *Store) Train(ctx context.Context, t Training) error {
	return s.engine.Decide(ctx, kindTrain, t)
}

func applyTrain(t *engine.Tx, b Training) (any, error) {
	if len(b.Done) > MaxLessonBatch || len(b.Labels) > MaxLessonBatch ||
		len(b.Models) > MaxLessonBatch+1 {
		return nil, engine.Fail(opTrain, engine.KindTooLarge, "")
	}
	for _, id := range b.Done {
		n, err := t.DB.Exec("DELETE FROM spam_lesson WHERE id = ?", id)
		if err == nil && n == 0 {
			err = engine.Fail(opTrain, engine.KindExists, "the lesson was learned already")
		}
		if err != nil {
			return nil, err
		}
	}
	for _, l := range b.Labels {
		if err := noteLearned(t, l); err != nil {
			return nil, err
		}
	}
	for _, c := range b.Models {
		known, err := hasAccount(t, c.Account)
		if err == nil && known {
			err = changeModel(t, c)
		}
		if err != nil {
			return nil, err
		}
	}
	return nil, nil
}

// noteLearned records a learned message, and charges the account's quota if l.Charged is set.
func noteLearned(t *engine.Tx, l LearnedItem) error {
	known, err := hasAccount(t, l.Account)
	if err != nil || !known {
		return err
	}
	if l.Charged {
		remaining, err := shareOf(t.DB, l.Account, t.At)
		if err == nil && remaining < spamShareUnit {
			err = engine.Fail(opTrain, engine.KindTooLarge, "the account has used up its quota for training the server's model")
		}
		if err == nil {
			_, err = t.DB.Exec(
				"INSERT OR REPLACE INTO spam_share (account_id, room, at) VALUES (?, ?, ?)",
				l.Account, remaining-spamShareUnit, t.At)
		}
		if err != nil {
			return err
		}
	}
	if err := learnReputation(t, l); err != nil {
		return err
	}
	_, err = t.DB.Exec(`INSERT OR REPLACE INTO spam_learned (account_id, hash, unwanted, shared, n)
		VALUES (?, ?, ?, ?, ?)`,
		l.Account, l.Hash, l.Unwanted, l.Shared, t.NewID())
	if err != nil {
		return err
	}
	_, err = t.DB.Exec(`DELETE FROM spam_learned WHERE account_id = ?1 AND n <= (SELECT n
		FROM spam_learned WHERE account_id = ?1 ORDER BY n DESC LIMIT 1 OFFSET ?2)`,
		l.Account, MaxLearned)
	return err
}

// Parameters for learning kept mail as ham.
const (
	// KeptAfter is how long a read message must stay in INBOX to count as ham.
	KeptAfter  = 24 * time.Hour
	keptNewest = 200 // newest messages examined per mailbox
	keptLimit  = 50  // lessons per account and call
	// keptLeast is the amount of ham that a model needs to act reliably on a few spam lessons.
	keptLeast = 60
)

// LearnKept queues read INBOX mail as ham for accounts that have trained spam but too little ham,
// and returns the number of lessons. Users never mark ordinary ham, but the model needs it. The
// leader calls it periodically.
func (s *Store) LearnKept(ctx context.Context) (int, error) {
	var lessons []SpamLesson
	before := s.engine.Now().Add(-KeptAfter).UnixMilli()
	err := s.engine.Snapshot(ctx, func(c *engine.Conn) error {
		type account struct{ id, inbox, missing int64 }
		var behind []account
		err := c.Rows(`SELECT m.account_id, b.id, max(m.spam, ?1) - m.ham
			FROM spam_model m JOIN mailbox b ON b.account_id = m.account_id AND b.name = 'INBOX'
			WHERE m.spam > 0 AND max(m.spam, ?1) > m.ham AND NOT EXISTS (SELECT 1 FROM spam_lesson l
			WHERE l.account_id = m.account_id)`, func(st *sqlite.Stmt) bool {
			behind = append(behind, account{st.ColumnInt64(0), st.ColumnInt64(1), st.ColumnInt64(2)})
			return true
		}, keptLeast)
		for _, a := range behind {
			if err != nil {
				return err
			}
			err = c.Rows(`SELECT i.message_id FROM mailbox_message i
				JOIN message g ON g.id = i.message_id WHERE i.mailbox_id = ?1 AND i.uid > `+mailbox.BelowNewest("?1", "?2")+`
				AND i.flags & 1 <> 0
				AND i.flags & 8 = 0 AND i.save_date < ?3 AND NOT EXISTS (SELECT 1
				FROM spam_learned d WHERE d.account_id = ?4 AND d.hash = substr(g.hash, 1, ?5))
				ORDER BY i.uid DESC LIMIT ?6`, func(st *sqlite.Stmt) bool {
				lessons = append(lessons,
					SpamLesson{Account: a.id, Message: st.ColumnInt64(0), Source: LessonKept})
				return true
			}, a.inbox, keptNewest, before, a.id, SpamHashSize, min(a.missing, keptLimit))
		}
		return err
	})
	if err != nil {
		return 0, engine.ReadError("find mail that stayed in the inbox", err)
	}
	return len(lessons), s.AddLessons(ctx, lessons)
}

// WaitingLessons returns the number of an account's queued lessons.
func (s *Store) WaitingLessons(ctx context.Context, account int64) (n int64, err error) {
	err = s.engine.Read(ctx, func(c *engine.Conn) error {
		_, err := c.Row("SELECT count(*) FROM spam_lesson WHERE account_id = ?",
			func(st *sqlite.Stmt) { n = st.ColumnInt64(0) }, account)
		return err
	})
	return n, engine.ReadError("count lessons", err)
}
