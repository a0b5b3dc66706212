package imap

import (
	"strings"
	"time"

	"trivet/imap/internal/command"
)

// idle answers IDLE (RFC 2177, RFC 9051 section 6.3.13).
func (s *session) idle(c *command.Call) error {
	if err := c.End(); err != nil {
		return err
	}
	if err := s.r.Finish(); err != nil {
		return err
	}

	s.W.Raw("+ idling\r\n")
	s.conn.Timeout = s.server.limits.Idle

	done := false
	err := s.announceWhile(s.announceIdle, func() error {
		line, err := s.r.ReadLine()
		done = strings.EqualFold(string(line), "DONE")
		return err
	})
	if err == nil && !done && !s.Leaving {
		return command.Bad("Expected DONE")
	}
	return err
}

// announceWhile runs wait on a new goroutine while announce sends updates on this one. Until wait
// returns, it alone uses the reader, and it uses nothing else.
func (s *session) announceWhile(announce func(ended <-chan error) (readErr, err error),
	wait func() error) error {
	s.conn.Flush = nil
	s.conn.Waiting.Store(true)
	ended := make(chan error, 1)
	go func() { ended <- wait() }()

	readErr, err := announce(ended)
	if err != nil || s.Leaving {
		s.conn.Abort()
		<-ended
	}

	s.conn.Waiting.Store(false)
	s.conn.Flush = s.W.Flush
	if err != nil {
		return err
	}
	return readErr
}

// announceIdle tells the client of changes until it ends IDLE or cannot be told any more.
func (s *session) announceIdle(ended <-chan error) (readErr, err error) {
	if err := s.W.Flush(); err != nil {
		return nil, err
	}

	// Pause before the first update. imaplib2, and so offlineimap, drops data that arrives together
	// with the continuation request.
	select {
	case readErr := <-ended:
		return readErr, nil
	case <-time.After(s.server.limits.IdlePause):
	}

	alive := time.NewTicker(s.server.limits.KeepAlive)
	defer alive.Stop()
	return s.announce(ended, alive.C, func() (expunges, watching bool) { return true, true })
}

// announceBetween sends NOTIFY updates between commands.
func (s *session) announceBetween(ended <-chan error) (readErr, err error) {
	return s.announce(ended, nil, s.notifier.WatchesSelected)
}

// announce sends updates until the client sends something. Before each poll, watched reports
// whether the selected mailbox is watched and whether its expunges may be sent. The first poll
// finds earlier changes; later changes wake the watch.
func (s *session) announce(ended <-chan error, alive <-chan time.Time,
	watched func() (expunges, watching bool)) (readErr, err error) {
	for {
		var changed <-chan struct{}
		if expunges, watching := watched(); watching && s.selection.View != nil {
			if err := s.selection.Poll(expunges); err != nil {
				return nil, err
			}
			changed = s.selection.View.Watch.C
		}

		if err := s.W.Flush(); err != nil || s.Leaving {
			return nil, err
		}

		select {
		case readErr := <-ended:
			return readErr, nil
		case <-changed:
			s.selection.View.Dirty = true
		case <-s.notifier.Notified():
			if err := s.notifier.TellChanges(); err != nil {
				return nil, err
			}
		case <-alive:
			// Keeps NAT mappings alive and detects dead peers.
			s.Untagged("OK", "", "Still here")
		}
	}
}
