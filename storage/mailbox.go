package storage

import (
	"trivet/storage/mailbox"
	"trivet/storage/message"
)

// Types of package [mailbox], which documents them.
type (
	SpecialUse       = mailbox.SpecialUse
	Mailbox          = mailbox.Mailbox
	Flags            = mailbox.Flags
	Range            = mailbox.Range
	Fields           = mailbox.Fields
	Item             = mailbox.Item
	Thread           = mailbox.Thread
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
	SearchField      = mailbox.SearchField
	SearchStatus     = mailbox.SearchStatus
)

// Constants of package [mailbox], which documents them.
const (
	UseNone    = mailbox.UseNone
	UseAll     = mailbox.UseAll
	UseArchive = mailbox.UseArchive
	UseDrafts  = mailbox.UseDrafts
	UseFlagged = mailbox.UseFlagged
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
	RightPost    = mailbox.RightPost
	RightCreate  = mailbox.RightCreate
	RightDelete  = mailbox.RightDelete
	RightMark    = mailbox.RightMark
	RightExpunge = mailbox.RightExpunge
	RightAdmin   = mailbox.RightAdmin
	RightsAll    = mailbox.RightsAll

	Anyone = mailbox.Anyone

	MaxGrants = mailbox.MaxGrants

	MaxAnnotation     = mailbox.MaxAnnotation
	MaxAnnotationName = mailbox.MaxAnnotationName
	MaxAnnotations    = mailbox.MaxAnnotations

	MaxContacts       = mailbox.MaxContacts
	MaxContactsAtOnce = mailbox.MaxContactsAtOnce
	MaxContactName    = mailbox.MaxContactName

	DefaultContentBytes = mailbox.DefaultContentBytes

	DefaultExpungedKept = mailbox.DefaultExpungedKept

	MaxFilters    = mailbox.MaxFilters
	MaxFilterText = mailbox.MaxFilterText

	MaxItemsBytes = mailbox.MaxItemsBytes

	MaxMailboxName   = mailbox.MaxMailboxName
	MaxMailboxLevels = mailbox.MaxMailboxLevels
	MaxMailboxes     = mailbox.MaxMailboxes

	MaxKeyword  = mailbox.MaxKeyword
	MaxKeywords = mailbox.MaxKeywords
	MaxRanges   = mailbox.MaxRanges

	MaxAppend = mailbox.MaxAppend

	SearchText       = mailbox.SearchText
	SearchFileMark   = mailbox.SearchFileMark
	SearchSender     = mailbox.SearchSender
	SearchRecipients = mailbox.SearchRecipients
	SearchBody       = mailbox.SearchBody
	SearchFiles      = mailbox.SearchFiles
	SearchSubject    = mailbox.SearchSubject
	SearchAddresses  = mailbox.SearchAddresses

	MaxSearchHeader = mailbox.MaxSearchHeader
	MaxSearchHTML   = mailbox.MaxSearchHTML

	MaxWaiting = mailbox.MaxWaiting

	MaxPreference     = mailbox.MaxPreference
	MaxPreferenceName = mailbox.MaxPreferenceName
	MaxPreferences    = mailbox.MaxPreferences

	DefaultRosterBytes = mailbox.DefaultRosterBytes
)

// ParseFlag is [mailbox.ParseFlag].
func ParseFlag(name string) (Flags, bool) { return mailbox.ParseFlag(name) }

// ParseRights is [mailbox.ParseRights].
func ParseRights(text string) (Rights, error) { return mailbox.ParseRights(text) }

// CanonicalMailbox is [mailbox.CanonicalMailbox].
func CanonicalMailbox(name string) (string, error) { return mailbox.CanonicalMailbox(name) }

// SearchAddressText is [mailbox.SearchAddressText].
func SearchAddressText(list []message.Address) string { return mailbox.SearchAddressText(list) }

// OthersPrefix begins the names of shared mailboxes.
const OthersPrefix = mailbox.OthersPrefix
