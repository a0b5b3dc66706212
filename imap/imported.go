package imap

import (
	"encoding/hex"
	"fmt"

	"trivet/imap/internal/command"
	"trivet/internal/feature/imported"
)

// These two commands give package migrate the account's record of imports. They are not announced.

// getImported answers "XGETIMPORTED (digest hash …)" with "* XIMPORTED recorded present" for each pair.
func (s *session) getImported(c *command.Call) error {
	var questions []imported.Question
	err := s.readImported(c, func() {
		var q imported.Question
		readHex(c, q.Digest[:])
		c.SP()
		readHex(c, q.Hash[:])
		questions = append(questions, q)
	})
	if err != nil {
		return err
	}

	ctx, cancel := s.Storage()
	defer cancel()
	answers, err := s.server.cfg.Imported.Ask(ctx, s.Who.AccountID, questions)
	if err != nil {
		return err
	}

	for _, a := range answers {
		s.W.Raw(fmt.Sprintf("* XIMPORTED %d %d", a.Recorded, a.Present))
		s.W.CRLF()
	}
	return nil
}

// setImported runs "XSETIMPORTED (digest copies …)".
func (s *session) setImported(c *command.Call) error {
	var items []imported.Item
	err := s.readImported(c, func() {
		var item imported.Item
		readHex(c, item.Digest[:])
		c.SP()
		item.Copies = int(c.NZNumber())
		items = append(items, item)
	})
	if err != nil {
		return err
	}

	ctx, cancel := s.Storage()
	defer cancel()
	return s.server.cfg.Imported.Record(ctx, s.Who.AccountID, items)
}

// readImported reads the list that ends either command.
func (s *session) readImported(c *command.Call, pair func()) error {
	if s.server.cfg.Imported == nil {
		return command.Bad("Unknown command")
	}

	pairs := 0
	c.SP()
	c.List(func() {
		if pairs++; pairs > imported.MaxBatch {
			c.Fail("Too many digests")
		}
		pair()
	})
	return c.End()
}

func readHex(c *command.Call, into []byte) {
	decoded, err := hex.DecodeString(c.Atom())
	if err != nil || len(decoded) != len(into) {
		c.Fail("Expected a digest")
	}
	copy(into, decoded)
}
