package queue

import "trivet/storage"

// The final outcomes for a recipient. Every accepted recipient has one or is still queued.
const (
	EndSent       = "sent"        // accepted by a remote server or a local mailbox
	EndReported   = "reported"    // failed; the sender was notified
	EndPostmaster = "postmaster"  // failed; the postmaster was notified instead of the sender
	EndUntold     = "untold"      // failed; nobody could be notified
	EndNotWanted  = "not-wanted"  // failed; NOTIFY requested no report
	EndNullSender = "null-sender" // failed; the null sender gets no report (RFC 5321 section 4.5.5)
	endKept       = "kept"        // failed; the sender was not told, and the message is in a mailbox here
)

// ended counts the final outcome of recipients after a failure report was handled.
func (rp *reporter) ended(kind storage.Notice, end string, recipients int) {
	if kind == storage.NoticeFailed {
		rp.cfg.Ended(end, recipients)
	}
}

// endOf returns the final outcome for a result, or "" if the recipient stays queued or a report
// must be sent first.
func endOf(m storage.QueueMessage, result storage.QueueResult) string {
	switch {
	case result.Outcome == storage.OutcomeSent:
		return EndSent
	case result.Outcome != storage.OutcomeFailed || result.Notice != 0:
		return ""
	case m.Sender == "":
		return EndNullSender
	}
	return EndNotWanted
}
