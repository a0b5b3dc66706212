package imap

import (
	"io"
	"time"

	"trivet/imap/internal/command"
)

// Held commands wait pipelineGap for more input if another command has begun to arrive, or if a write takes
// slowWrite, as it does between distant nodes.
const (
	pipelineGap = time.Millisecond
	slowWrite   = 10 * time.Millisecond
)

// input reads a session's connection. It settles the held commands before it waits for the client, who may be
// waiting for them.
type input struct{ s *session }

func (in input) Read(p []byte) (int, error) {
	s := in.s
	if s.editor.Held() == "" {
		return s.conn.Read(p)
	}

	if !s.conn.Waiting.Load() || s.editor.WriteTime() >= slowWrite {
		if n := s.conn.ReadWithin(p, pipelineGap); n > 0 {
			return n, nil
		}
	}

	s.editor.Settle()
	if s.Leaving {
		return 0, io.EOF
	}
	return s.conn.Read(p)
}

// finishHeld implements [edit.Finish]. Expunges wait for the last command, so that a MOVE announces its own.
func (s *session) finishHeld(c *command.Call, err error, last bool) {
	s.tagged(c, s.pollAfter(err, last && !verbs[c.Name].defersExpunges))
}
