package smtp

import (
	"context"
	"time"

	"trivet/storage/message"
)

// endRetriesTime limits how long a client's next command waits for [Config.EndRetries].
const endRetriesTime = 10 * time.Second

// awaitNextCommand notes an accepted message whose repetition may be a new message, because it has
// no Message-ID. A server that has pipelined its next command may still miss the reply, and retry; its
// Received field tells its messages apart. A message without Received and Date is from no server, so its
// repetition is new at once.
func (s *session) awaitNextCommand(header []byte) {
	if id, _ := message.FindHeader(header, "Message-ID"); id != "" || s.server.cfg.EndRetries == nil {
		return
	}

	_, relayed := message.FindHeader(header, "Received")
	if !relayed || len(s.connection.input()) == 0 {
		s.unconfirmed = s.transaction.ID()
	}
	if _, dated := message.FindHeader(header, "Date"); !dated && !relayed {
		s.confirmLastMessage()
	}
}

// confirmLastMessage is called for each command. The first after a message that awaitNextCommand has noted shows that
// the client has read the 250, so no retry will come.
func (s *session) confirmLastMessage() {
	id := s.unconfirmed
	if id == "" {
		return
	}
	s.unconfirmed = ""

	ctx, cancel := context.WithTimeout(s.server.ctx, endRetriesTime)
	defer cancel()
	if err := s.server.cfg.EndRetries(ctx, id); err != nil {
		s.server.log.Warn("an equal message may be taken for a retry", "id", id, "error", err)
	}
}
