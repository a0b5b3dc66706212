package queue

import "trivet/internal/mail/inbound"

// receiptLevel is the feature level from which [Received] reports read receipts.
const receiptLevel = 12

// readReceipt returns the read receipt in a delivery, or nil.
func (s *Store) readReceipt(d Delivery) (*inbound.Receipt, error) {
	if s.engine.Level() < receiptLevel {
		return nil, nil
	}
	return inbound.ReadReceipt(d.Content, d.Content.Message().Root)
}
