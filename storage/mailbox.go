package storage

import (
	"trivet/storage/mailbox"
)

// Types re-exported from package [mailbox], where they are documented.
type (
	SpecialUse       = mailbox.SpecialUse
	Mailbox          = mailbox.Mailbox
	Flags            = mailbox.Flags
	Range            = mailbox.Range
	Fields           = mailbox.Fields
	Item             = mailbox.Item
	Change           = mailbox.Change
	Changes          = mailbox.Changes
	View             = mailbox.View
	FlagOp           = mailbox.FlagOp
	FlagChange       = mailbox.FlagChange
	Stored           = mailbox.Stored
	Appended         = mailbox.Appended
	Copied           = mailbox.Copied
	Rights           = mailbox.Rights
	Grant            = mailbox.Grant
	Shared           = mailbox.Shared
	Annotation       = mailbox.Annotation
	AddressBookEntry = mailbox.AddressBookEntry
	Filter           = mailbox.Filter
	NewMessage       = mailbox.NewMessage
	SearchQuery      = mailbox.SearchQuery
	SearchStatus     = mailbox.SearchStatus
)

// Constants re-exported from package [mailbox], where they are documented.
const (
	UseNone    = mailbox.UseNone
	UseArchive = mailbox.UseArchive
	UseDrafts  = mailbox.UseDrafts
	UseJunk    = mailbox.UseJunk
	UseSent    = mailbox.UseSent
	UseTrash   = mailbox.UseTrash

	Delimiter = mailbox.Delimiter

	Inbox = mailbox.Inbox

	FlagSeen     = mailbox.FlagSeen
	FlagAnswered = mailbox.FlagAnswered
	FlagFlagged  = mailbox.FlagFlagged
	FlagDeleted  = mailbox.FlagDeleted
	FlagDraft    = mailbox.FlagDraft

	FieldEnvelope      = mailbox.FieldEnvelope
	FieldBodyStructure = mailbox.FieldBodyStructure
	FieldStructure     = mailbox.FieldStructure
	FieldPreview       = mailbox.FieldPreview
	FieldSentDate      = mailbox.FieldSentDate
	FieldThread        = mailbox.FieldThread

	FlagsReplace = mailbox.FlagsReplace
	FlagsAdd     = mailbox.FlagsAdd
	FlagsRemove  = mailbox.FlagsRemove

	RightLookup  = mailbox.RightLookup
	RightRead    = mailbox.RightRead
	RightSeen    = mailbox.RightSeen
	RightWrite   = mailbox.RightWrite
	RightInsert  = mailbox.RightInsert
	RightCreate  = mailbox.RightCreate
	RightDelete  = mailbox.RightDelete
	RightMark    = mailbox.RightMark
	RightExpunge = mailbox.RightExpunge
	RightAdmin   = mailbox.RightAdmin
	RightsAll    = mailbox.RightsAll

	Anyone = mailbox.Anyone

	MaxAnnotation = mailbox.MaxAnnotation

	MaxContacts       = mailbox.MaxContacts
	MaxContactsAtOnce = mailbox.MaxContactsAtOnce
	MaxContactName    = mailbox.MaxContactName

	MaxMailboxName   = mailbox.MaxMailboxName
	MaxMailboxLevels = mailbox.MaxMailboxLevels

	MaxKeyword  = mailbox.MaxKeyword
	MaxKeywords = mailbox.MaxKeywords

	MaxAppend = mailbox.MaxAppend
	RightPost = mailbox.RightPost
)

// ParseFlag calls [mailbox.ParseFlag].
func ParseFlag(name string) (Flags, bool) { return mailbox.ParseFlag(name) }

// ParseRights calls [mailbox.ParseRights].
func ParseRights(text string) (Rights, error) { return mailbox.ParseRights(text) }

// CanonicalMailbox calls [mailbox.CanonicalMailbox].
func CanonicalMailbox(name string) (string, error) { return mailbox.CanonicalMailbox(name) }

// OthersPrefix begins the names of shared mailboxes.
const OthersPrefix = mailbox.OthersPrefix
