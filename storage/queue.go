package storage

import "trivet/storage/queue"

// Types of package [queue], which documents them.
type (
	Delivery          = queue.Delivery
	Overflow          = queue.Overflow
	QueueReport       = queue.QueueReport
	Delivered         = queue.Delivered
	Outgoing          = queue.Outgoing
	QueueChange       = queue.QueueChange
	EventKind         = queue.EventKind
	Event             = queue.Event
	Traced            = queue.Traced
	QueueWant         = queue.QueueWant
	QueueDestination  = queue.QueueDestination
	QueueFilter       = queue.QueueFilter
	QueueEntry        = queue.QueueEntry
	QueueTotals       = queue.QueueTotals
	QueueRoute        = queue.QueueRoute
	STSPolicy         = queue.STSPolicy
	ReturnKind        = queue.ReturnKind
	Notify            = queue.Notify
	Outbound          = queue.Outbound
	OutboundRecipient = queue.OutboundRecipient
	Trail             = queue.Trail
	QueueState        = queue.QueueState
	Notice            = queue.Notice
	QueueMessage      = queue.QueueMessage
	QueueRecipient    = queue.QueueRecipient
	QueueOutcome      = queue.QueueOutcome
	QueueResult       = queue.QueueResult
	SubmissionLimit   = queue.SubmissionLimit
	Submission        = queue.Submission
	SubmissionState   = queue.SubmissionState
)

// Constants of package [queue], which documents them.
const (
	MaxOutbox        = queue.MaxOutbox
	MaxOutboxProblem = queue.MaxOutboxProblem

	QueueRetry = queue.QueueRetry
	QueueHold  = queue.QueueHold
	QueueDrop  = queue.QueueDrop
	QueueErase = queue.QueueErase
	QueueMute  = queue.QueueMute

	DroppedReply = queue.DroppedReply

	MaxDeliveries = queue.MaxDeliveries

	TrailAge  = queue.TrailAge
	MaxTrails = queue.MaxTrails

	EventReceived  = queue.EventReceived
	EventDelivered = queue.EventDelivered
	EventQueued    = queue.EventQueued
	EventSent      = queue.EventSent
	EventDeferred  = queue.EventDeferred
	EventFailed    = queue.EventFailed
	EventLost      = queue.EventLost
	EventReported  = queue.EventReported
	EventHeld      = queue.EventHeld
	EventRetried   = queue.EventRetried
	EventDropped   = queue.EventDropped
	EventForwarded = queue.EventForwarded
	EventNotice    = queue.EventNotice

	ViaReport           = queue.ViaReport
	ViaPostmasterReport = queue.ViaPostmasterReport
	MailboxFull         = queue.MailboxFull

	DoubtfulAge = queue.DoubtfulAge

	MaxLeased  = queue.MaxLeased
	MaxResults = queue.MaxResults

	MaxQueuePage = queue.MaxQueuePage

	MaxRoutes    = queue.MaxRoutes
	MaxSTSPolicy = queue.MaxSTSPolicy

	MaxOutbound   = queue.MaxOutbound
	MaxEnvelopeID = queue.MaxEnvelopeID
	MaxOriginal   = queue.MaxOriginal
	MaxQueueReply = queue.MaxQueueReply

	ReturnUnsaid  = queue.ReturnUnsaid
	ReturnFull    = queue.ReturnFull
	ReturnHeaders = queue.ReturnHeaders

	NotifyNever   = queue.NotifyNever
	NotifySuccess = queue.NotifySuccess
	NotifyFailure = queue.NotifyFailure
	NotifyDelay   = queue.NotifyDelay

	NotifyPostmaster = queue.NotifyPostmaster

	StateDue    = queue.StateDue
	StateLeased = queue.StateLeased
	StateHeld   = queue.StateHeld
	StateSent   = queue.StateSent
	StateFailed = queue.StateFailed

	NoticeFailed    = queue.NoticeFailed
	NoticeDelayed   = queue.NoticeDelayed
	NoticeRelayed   = queue.NoticeRelayed
	NoticeDelivered = queue.NoticeDelivered

	OutcomeReleased = queue.OutcomeReleased
	OutcomeSent     = queue.OutcomeSent
	OutcomeDeferred = queue.OutcomeDeferred
	OutcomeFailed   = queue.OutcomeFailed
)
