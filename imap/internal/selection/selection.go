package selection

import (
	"context"
	"strings"

	"trivet/imap/internal/command"
	"trivet/imap/internal/folder"
	"trivet/imap/internal/recent"
	"trivet/internal/mail/acl"
	"trivet/internal/mail/objectid"
	"trivet/storage"
)

// Store is the part of the replicated state that this package uses.
type Store interface {
	Select(ctx context.Context, mailbox int64) (storage.View, error)
	AppendItems(
		ctx context.Context, out []storage.Item, mailbox int64, uids []storage.Range,
		fields storage.Fields, limit int,
	) ([]storage.Item, error)
	Changes(ctx context.Context, mailbox int64, since uint64) (storage.Changes, error)
	ClientChanges(ctx context.Context, mailbox int64, since uint64) (storage.Changes, error)
	AllChanges(ctx context.Context, mailbox int64) (storage.Changes, error)
	OpenItem(ctx context.Context, it *storage.Item) (*storage.Body, error)
	Watch(account, mailbox int64) *storage.Watch
	StoreFlags(
		ctx context.Context, mailbox int64, change storage.FlagChange,
	) (storage.Stored, error)
}

// Selection holds the mailbox that a client has selected, and keeps the client informed of it.
type Selection struct {
	*command.Client
	View *View // nil: no mailbox is selected

	store    Store
	claims   *recent.Claims
	observer Observer
}

// Observer takes part in [Selection.Poll].
type Observer interface {
	// Changed is called with the UIDs of new or changed messages and of expunged ones, before any
	// EXPUNGE response changes the sequence numbers.
	Changed(changed, expunged []uint32)
	// FollowsFlags reports whether Changed needs the session's own changes of flags.
	FollowsFlags() bool
	// Announced is called once the client knows of the messages after the UID last.
	Announced(last uint32) error
}

// New returns a selection with no mailbox selected.
func New(client *command.Client, store Store, claims *recent.Claims, observer Observer) *Selection {
	return &Selection{Client: client, store: store, claims: claims, observer: observer}
}

// Open selects a mailbox and writes the responses of SELECT. The watch is set before the mailbox is
// read, so a change in between is read again rather than missed.
func (s *Selection) Open(box folder.Mailbox, readOnly bool) error {
	ctx, cancel := s.Storage()
	defer cancel()
	watch := s.store.Watch(box.AccountID, box.ID)
	got, err := s.store.Select(ctx, box.ID)
	if err != nil {
		watch.Close()
		return err
	}
	v := &View{Mailbox: got.Mailbox, name: box.FullName(), Rights: box.Rights, UIDs: got.UIDs,
		modseq: got.Mailbox.HighestModSeq, Known: got.Mailbox.HighestModSeq, Watch: watch,
		keywords: commonKeywords()}
	// RFC 4314 section 5.2
	v.ReadOnly = readOnly || permanentFlags(v.Rights) == "" && !v.Rights.Has(acl.Expunge)
	s.claimRecent(v)
	s.View = v
	s.selectResponses(got.FirstUnseen)
	return nil
}

// Close forgets the selected mailbox.
func (s *Selection) Close() {
	s.View.Watch.Close()
	s.View = nil
}

// IsSelected reports whether a mailbox is the selected one.
func (s *Selection) IsSelected(mailbox int64) bool {
	return s.View != nil && s.View.Mailbox.ID == mailbox
}

func (s *Selection) selectResponses(firstUnseen uint32) {
	v := s.View
	s.flagsAnnouncement()
	s.W.Raw("* OK [PERMANENTFLAGS (")
	if !v.ReadOnly {
		s.W.Raw(permanentFlags(v.Rights))
	}
	s.W.Raw(")] Permanent flags\r\n")
	s.exists()
	if n := v.Sequence(firstUnseen); n != 0 && !s.Rev2() && !s.ByUID() { // dropped by RFC 9051, appendix E, item 9
		s.W.Raw("* OK [UNSEEN ")
		s.W.Uint32(n)
		s.W.Raw("] First unseen\r\n")
	}
	s.W.Raw("* OK [UIDVALIDITY ")
	s.W.Uint32(v.Mailbox.UIDValidity)
	s.W.Raw("] UIDs valid\r\n* OK [UIDNEXT ")
	s.W.Uint32(v.Mailbox.UIDNext)
	s.W.Raw("] Next UID\r\n")
	s.Untagged("OK", HighestModSeq(v.modseq), "Highest modification sequence")
	s.Untagged("OK", "MAILBOXID ("+objectid.Mailbox(v.Mailbox.ID)+")", "Mailbox ID") // RFC 8474 section 4.2
	if s.Rev2() {
		s.W.Raw("* LIST ()")
		s.ListName(v.name)
		s.W.CRLF()
	}
}

// Writable returns an error if the mailbox is read-only or the user lacks the rights in need.
func (s *Selection) Writable(need storage.Rights) error {
	if s.View.ReadOnly {
		return command.No("CANNOT", "The mailbox is open read-only")
	}
	if !s.View.Rights.Has(need) {
		return command.No("NOPERM", "You lack the required rights on this mailbox")
	}
	return nil
}

// permanentFlags returns the flags that r allows changing (RFC 4314 section 4).
func permanentFlags(r storage.Rights) string {
	var names []string
	if r.Has(acl.Label) {
		names = append(names, `\Answered`, `\Flagged`)
	}
	if r.Has(acl.MarkDeleted) {
		names = append(names, `\Deleted`)
	}
	if r.Has(acl.MarkSeen) {
		names = append(names, `\Seen`)
	}
	if r.Has(acl.Label) {
		names = append(names, `\Draft`, `\*`)
	}
	return strings.Join(names, " ")
}
