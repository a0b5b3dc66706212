package storage

import (
	"trivet/storage/cluster"
	"trivet/storage/directory"
	"trivet/storage/engine"
	"trivet/storage/journal"
	"trivet/storage/mailbox"
	"trivet/storage/message"
	"trivet/storage/queue"
	"trivet/storage/report"
	"trivet/storage/site"
	"trivet/storage/spam"
	"trivet/storage/sql"
)

// Trivet no longer uses the aliases in this file. They stay because they were released.

// Deprecated: Use the names in package [cluster].
const (
	MaxCertificateName  = cluster.MaxCertificateName
	MaxCertificateValue = cluster.MaxCertificateValue
)

// Deprecated: Use the names in package [directory].
const (
	MaxLocalPart       = directory.MaxLocalPart
	MaxDomain          = directory.MaxDomain
	MaxAddress         = directory.MaxAddress
	MaxDevices         = directory.MaxDevices
	MaxAliasTargets    = directory.MaxAliasTargets
	MaxAliasDepth      = directory.MaxAliasDepth
	MaxAliasAccounts   = directory.MaxAliasAccounts
	MaxGroupMembers    = directory.MaxGroupMembers
	MaxGroupSenders    = directory.MaxGroupSenders
	MaxGroupName       = directory.MaxGroupName
	MaxAppPasswords    = directory.MaxAppPasswords
	MaxAppPasswordName = directory.MaxAppPasswordName
	MaxForwards        = directory.MaxForwards
	MaxVacationSubject = directory.MaxVacationSubject
	MinVacationEvery   = directory.MinVacationEvery
	MaxFactors         = directory.MaxFactors
	MaxFactorName      = directory.MaxFactorName
	MaxFactorSecret    = directory.MaxFactorSecret
	MaxWebPending      = directory.MaxWebPending
	MaxWebPendingData  = directory.MaxWebPendingData
	MaxSecondaries     = directory.MaxSecondaries
	MaxWebSessions     = directory.MaxWebSessions
	MaxWebClient       = directory.MaxWebClient
)

// Deprecated: Use the names in package [directory].
type (
	FactorKind = directory.FactorKind
)

// Deprecated: Use the names in package [engine].
const (
	ReadAhead       = engine.ReadAhead
	MaxSettingName  = engine.MaxSettingName
	MaxSettingValue = engine.MaxSettingValue
	SpoolMemory     = engine.SpoolMemory
	ProblemRestored = engine.ProblemRestored
)

// Deprecated: Use the names in package [engine].
type (
	Get         = engine.Get
	StreamParts = engine.StreamParts
	StreamPart  = engine.StreamPart
	State       = engine.State
)

// Deprecated: Use the names in package [journal].
const (
	MaxJournal = journal.MaxJournal
)

// Deprecated: Use the names in package [mailbox].
const (
	UseAll              = mailbox.UseAll
	UseFlagged          = mailbox.UseFlagged
	RightPost           = mailbox.RightPost
	MaxGrants           = mailbox.MaxGrants
	MaxAnnotationName   = mailbox.MaxAnnotationName
	MaxAnnotations      = mailbox.MaxAnnotations
	DefaultContentBytes = mailbox.DefaultContentBytes
	DefaultExpungedKept = mailbox.DefaultExpungedKept
	MaxFilters          = mailbox.MaxFilters
	MaxFilterText       = mailbox.MaxFilterText
	MaxItemsBytes       = mailbox.MaxItemsBytes
	MaxMailboxes        = mailbox.MaxMailboxes
	MaxRanges           = mailbox.MaxRanges
	SearchText          = mailbox.SearchText
	SearchFileMark      = mailbox.SearchFileMark
	SearchSender        = mailbox.SearchSender
	SearchRecipients    = mailbox.SearchRecipients
	SearchBody          = mailbox.SearchBody
	SearchFiles         = mailbox.SearchFiles
	SearchSubject       = mailbox.SearchSubject
	SearchAddresses     = mailbox.SearchAddresses
	MaxSearchHeader     = mailbox.MaxSearchHeader
	MaxSearchHTML       = mailbox.MaxSearchHTML
	MaxWaiting          = mailbox.MaxWaiting
	MaxPreference       = mailbox.MaxPreference
	MaxPreferenceName   = mailbox.MaxPreferenceName
	MaxPreferences      = mailbox.MaxPreferences
	DefaultRosterBytes  = mailbox.DefaultRosterBytes
)

// Deprecated: Use the names in package [mailbox].
type (
	Thread      = mailbox.Thread
	SearchField = mailbox.SearchField
)

// Deprecated: Use the names in package [queue].
const (
	MaxDeliveries  = queue.MaxDeliveries
	TrailAge       = queue.TrailAge
	MaxTrails      = queue.MaxTrails
	EventReceived  = queue.EventReceived
	EventQueued    = queue.EventQueued
	EventDeferred  = queue.EventDeferred
	EventLost      = queue.EventLost
	EventHeld      = queue.EventHeld
	EventRetried   = queue.EventRetried
	EventForwarded = queue.EventForwarded
	DoubtfulAge    = queue.DoubtfulAge
	MaxRoutes      = queue.MaxRoutes
	MaxOutbound    = queue.MaxOutbound
	MaxQueueReply  = queue.MaxQueueReply
	StateFailed    = queue.StateFailed
)

// Deprecated: Use the names in package [report].
const (
	MaxDMARCReports = report.MaxDMARCReports
	MaxTLSReports   = report.MaxTLSReports
)

// Deprecated: Use the names in package [site].
type (
	SiteRelease = site.Release
)

// Deprecated: Use the names in package [spam].
const (
	MaxBans              = spam.MaxBans
	MaxBanReason         = spam.MaxBanReason
	MaxGoodLogins        = spam.MaxGoodLogins
	GoodLoginKeep        = spam.GoodLoginKeep
	MaxGreylist          = spam.MaxGreylist
	MaxKeptCopies        = spam.MaxKeptCopies
	MaxKeptCopiesAccount = spam.MaxKeptCopiesAccount
	MaxKeptBytesAccount  = spam.MaxKeptBytesAccount
	MaxReputations       = spam.MaxReputations
	MaxKnownSenders      = spam.MaxKnownSenders
	ReputationHalfLife   = spam.ReputationHalfLife
	MaxSenderPolicies    = spam.MaxSenderPolicies
	MaxSpamReasons       = spam.MaxSpamReasons
	MaxSpamReasonText    = spam.MaxSpamReasonText
	MaxSpamPolicies      = spam.MaxSpamPolicies
	MaxLessonFeatures    = spam.MaxLessonFeatures
	MaxLearned           = spam.MaxLearned
	SpamShare            = spam.SpamShare
	SpamShareDay         = spam.SpamShareDay
	LessonMoved          = spam.LessonMoved
	LessonKeyword        = spam.LessonKeyword
	LessonAnswered       = spam.LessonAnswered
	LessonButton         = spam.LessonButton
	LessonKept           = spam.LessonKept
	LessonAgain          = spam.LessonAgain
	LearnedHam           = spam.LearnedHam
	KeptAfter            = spam.KeptAfter
	SpamSlots            = spam.SpamSlots
	SpamSlotSize         = spam.SpamSlotSize
	MaxSpamDelta         = spam.MaxSpamDelta
	MaxSpamHead          = spam.MaxSpamHead
	ScoredMessages       = spam.ScoredMessages
	SpamBins             = spam.SpamBins
)

// Deprecated: Use the names in package [spam].
type (
	LessonSource    = spam.LessonSource
	LearnedAs       = spam.LearnedAs
	SpamBin         = spam.SpamBin
	SpamReasonCount = spam.SpamReasonCount
)

// Deprecated: Use the names in package [sql].
const (
	MaxSavedQueries  = sql.MaxSavedQueries
	MaxSavedName     = sql.MaxSavedName
	MaxSavedQuerySQL = sql.MaxSavedQuerySQL
	MaxDatabases     = sql.MaxDatabases
	MaxTokens        = sql.MaxTokens
	FeedCommits      = sql.FeedCommits
	FeedBytes        = sql.FeedBytes
	MaxViewBody      = sql.MaxViewBody
)

// Deprecated: Use the names in package [sql].
type (
	QueryOptions       = sql.QueryOptions
	Privilege          = sql.Privilege
	SQLStatus          = sql.SQLStatus
	MailQuery          = sql.MailQuery
	MailQueryParameter = sql.MailQueryParameter
	MailView           = sql.MailView
	MailViewColumn     = sql.MailViewColumn
)

// IsDamaged calls [engine.IsDamaged].
//
// Deprecated: Use [engine.IsDamaged].
func IsDamaged(err error) bool { return engine.IsDamaged(err) }

// SearchAddressText calls [mailbox.SearchAddressText].
//
// Deprecated: Use [mailbox.SearchAddressText].
func SearchAddressText(list []message.Address) string { return mailbox.SearchAddressText(list) }

// SpamDelta calls [spam.SpamDelta].
//
// Deprecated: Use [spam.SpamDelta].
func SpamDelta(before, after []byte) []byte { return spam.SpamDelta(before, after) }

// MailViews calls [sql.MailViews].
//
// Deprecated: Use [sql.MailViews].
func MailViews() []MailView { return sql.MailViews() }
