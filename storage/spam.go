package storage

import (
	"net/netip"

	"trivet/storage/spam"
)

// Types re-exported from package [spam], where they are documented.
type (
	Ban             = spam.Ban
	GoodLogin       = spam.GoodLogin
	Contact         = spam.Contact
	GreylistEntry   = spam.GreylistEntry
	GreylistContact = spam.GreylistContact
	KeptCopy        = spam.KeptCopy
	Keeping         = spam.Keeping
	ReputationKind  = spam.ReputationKind
	ReputationCount = spam.ReputationCount
	Reputation      = spam.Reputation
	SenderKnown     = spam.SenderKnown
	KnownSender     = spam.KnownSender
	SenderPolicy    = spam.SenderPolicy
	SpamVerdict     = spam.SpamVerdict
	SpamReason      = spam.SpamReason
	SpamPolicy      = spam.SpamPolicy
	ChallengeMode   = spam.ChallengeMode
	SpamChoice      = spam.SpamChoice
	SpamLesson      = spam.SpamLesson
	Training        = spam.Training
	LearnedItem     = spam.LearnedItem
	SpamModel       = spam.SpamModel
	SpamStats       = spam.SpamStats
	SpamScores      = spam.SpamScores
	LessonSource    = spam.LessonSource
)

// Constants re-exported from package [spam], where they are documented.
const (
	MaxReputationName = spam.MaxReputationName
	ReputationUnit    = spam.ReputationUnit

	ReputationAddress = spam.ReputationAddress
	ReputationDomain  = spam.ReputationDomain
	ReputationNetwork = spam.ReputationNetwork
	ReputationURLHost = spam.ReputationURLHost
	ReputationEarned  = spam.ReputationEarned

	SenderSeen     = spam.SenderSeen
	SenderReleased = spam.SenderReleased
	SenderWritten  = spam.SenderWritten

	ReasonProven = spam.ReasonProven
	ReasonSigned = spam.ReasonSigned

	HostScope = spam.HostScope

	ChallengeOff    = spam.ChallengeOff
	ChallengeRefuse = spam.ChallengeRefuse
	ChallengeDefer  = spam.ChallengeDefer

	MaxWaitingLessons = spam.MaxWaitingLessons
	MaxLessonBatch    = spam.MaxLessonBatch
	SpamHashSize      = spam.SpamHashSize

	LessonCommand = spam.LessonCommand
	LessonDeleted = spam.LessonDeleted

	LearnedNot         = spam.LearnedNot
	LearnedSpam        = spam.LearnedSpam
	SpamShare          = spam.SpamShare
	SpamShareDay       = spam.SpamShareDay
	ReputationHalfLife = spam.ReputationHalfLife
	LessonKeyword      = spam.LessonKeyword
	LessonMoved        = spam.LessonMoved
	LessonKept         = spam.LessonKept
)

// Network calls [spam.Network].
func Network(a netip.Addr) netip.Prefix { return spam.Network(a) }
