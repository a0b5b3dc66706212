package storage

import "trivet/storage/queue"

// Types re-exported from package [queue], where they are documented.
type (
	Delivery          = queue.Delivery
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

// Constants re-exported from package [queue], where they are documented.
const (
	MaxOutbox        = queue.MaxOutbox
	MaxOutboxProblem = queue.MaxOutboxProblem

	QueueRetry = queue.QueueRetry
	QueueHold  = queue.QueueHold
	QueueDrop  = queue.QueueDrop
	QueueErase = queue.QueueErase
	QueueMute  = queue.QueueMute

	DroppedReply = queue.DroppedReply

	EventDelivered = queue.EventDelivered
	EventSent      = queue.EventSent
	EventFailed    = queue.EventFailed
	EventReported  = queue.EventReported
	EventDropped   = queue.EventDropped

	MaxLeased  = queue.MaxLeased
	MaxResults = queue.MaxResults

	MaxQueuePage = queue.MaxQueuePage

	MaxSTSPolicy = queue.MaxSTSPolicy

	MaxEnvelopeID = queue.MaxEnvelopeID
	MaxOriginal   = queue.MaxOriginal

	ReturnUnsaid  = queue.ReturnUnsaid
	ReturnFull    = queue.ReturnFull
	ReturnHeaders = queue.ReturnHeaders

	NotifyNever   = queue.NotifyNever
	NotifySuccess = queue.NotifySuccess
	NotifyFailure = queue.NotifyFailure
	NotifyDelay   = queue.NotifyDelay

	StateDue    = queue.StateDue
	StateLeased = queue.StateLeased
	StateHeld   = queue.StateHeld
	StateSent   = queue.StateSent

	NoticeFailed    = queue.NoticeFailed
	NoticeDelayed   = queue.NoticeDelayed
	NoticeRelayed   = queue.NoticeRelayed
	NoticeDelivered = queue.NoticeDelivered

	OutcomeReleased = queue.OutcomeReleased
	OutcomeSent     = queue.OutcomeSent
	OutcomeDeferred = queue.OutcomeDeferred
	OutcomeFailed   = queue.OutcomeFailed
	StateFailed     = queue.StateFailed
)
