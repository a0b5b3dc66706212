package folder

import (
	"context"
	"strings"

	"trivet/imap/internal/command"
	"trivet/storage"
)

// The commands of ACL (RFC 4314).

// GetACL answers GETACL.
func (s *Folders) GetACL(c *command.Call) error {
	name, box, err := s.administered(c)
	if err != nil {
		return err
	}
	if err := c.End(); err != nil {
		return err
	}
	ctx, cancel := s.Storage()
	defer cancel()
	grants, err := s.store.Grants(ctx, box.ID)
	if err != nil {
		return err
	}
	owner, err := s.ownerOf(ctx, box)
	if err != nil {
		return err
	}
	s.W.Raw("* ACL ")
	s.W.Mailbox(name)
	for _, g := range append([]storage.Grant{{Identifier: owner, Rights: storage.RightsAll}}, grants...) {
		s.W.SP()
		s.W.AString(g.Identifier)
		s.W.SP()
		s.W.Raw(string(g.Rights))
	}
	s.W.CRLF()
	return nil
}

// administered parses a mailbox name and checks that the user has the right to administer it.
func (s *Folders) administered(c *command.Call) (string, Mailbox, error) {
	c.SP()
	name := c.Mailbox(s.UTF8())
	if err := c.Names(); err != nil {
		return "", Mailbox{}, err
	}
	box, err := s.Lookup(name, storage.RightAdmin)
	return name, box, err
}

func (s *Folders) ownerOf(ctx context.Context, box Mailbox) (string, error) {
	if box.Owner != "" {
		return box.Owner, nil
	}
	return s.Who.Address, nil
}

// identifier parses an ACL identifier. A name without a domain gets the user's own domain.
func (s *Folders) identifier(c *command.Call) string {
	c.SP()
	id := c.AString()
	if id == "" || strings.HasPrefix(id, "-") {
		c.Fail("Empty and negative identifiers are not supported") // RFC 4314 section 2
	}
	if _, domain, ok := strings.Cut(s.Who.Address, "@"); ok && id != storage.Anyone && !strings.Contains(id, "@") {
		id += "@" + domain
	}
	return id
}

// SetACL answers SETACL.
func (s *Folders) SetACL(c *command.Call) error {
	_, box, err := s.administered(c)
	if err != nil {
		return err
	}
	id := s.identifier(c)
	c.SP()
	text := c.AString()
	if err := c.End(); err != nil {
		return err
	}
	change := byte(0)
	if text != "" && (text[0] == '+' || text[0] == '-') {
		change, text = text[0], text[1:]
	}
	rights, err := storage.ParseRights(text)
	if err != nil {
		return command.Bad("Unknown right") // RFC 4314 section 3.1
	}
	return s.setRights(box, id, change, rights)
}

// DeleteACL answers DELETEACL.
func (s *Folders) DeleteACL(c *command.Call) error {
	_, box, err := s.administered(c)
	if err != nil {
		return err
	}
	id := s.identifier(c)
	if err := c.End(); err != nil {
		return err
	}
	return s.setRights(box, id, 0, "")
}

func (s *Folders) setRights(box Mailbox, id string, change byte, rights storage.Rights) error {
	ctx, cancel := s.Storage()
	defer cancel()
	if owner, err := s.ownerOf(ctx, box); err != nil || strings.EqualFold(owner, id) {
		return command.No("CANNOT", "The owner always has all rights")
	}
	err := s.store.SetRights(ctx, box.ID, id, change, rights)
	if err != nil && storage.KindOf(err) == storage.KindNotFound {
		return command.No("", "There is no such account")
	}
	return err
}

// ListRights answers LISTRIGHTS. Only the owner has required rights, and each right can be granted
// separately.
func (s *Folders) ListRights(c *command.Call) error {
	name, box, err := s.administered(c)
	if err != nil {
		return err
	}
	id := s.identifier(c)
	if err := c.End(); err != nil {
		return err
	}
	ctx, cancel := s.Storage()
	defer cancel()
	owner, err := s.ownerOf(ctx, box)
	if err != nil {
		return err
	}
	s.W.Raw("* LISTRIGHTS ")
	s.W.Mailbox(name)
	s.W.SP()
	s.W.AString(id)
	if strings.EqualFold(id, owner) {
		s.W.Raw(" " + string(storage.RightsAll))
	} else {
		s.W.Raw(` "" ` + strings.Join(strings.Split(string(storage.RightsAll), ""), " "))
	}
	s.W.CRLF()
	return nil
}

// MyRights answers MYRIGHTS.
func (s *Folders) MyRights(c *command.Call) error {
	c.SP()
	name := c.Mailbox(s.UTF8())
	if err := c.End(); err != nil {
		return err
	}
	box, err := s.Lookup(name, "")
	if err != nil {
		return err
	}
	s.myRightsResponse(name, box.Rights)
	return nil
}

func (s *Folders) myRightsResponse(name string, rights storage.Rights) {
	s.W.Raw("* MYRIGHTS ")
	s.W.Mailbox(name)
	s.W.SP()
	s.W.Raw(string(rights))
	s.W.CRLF()
}
