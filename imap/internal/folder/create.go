package folder

import (
	"context"
	"strings"

	"trivet/imap/internal/command"
	"trivet/internal/mail/objectid"
	"trivet/storage"
)

// Create answers CREATE (RFC 9051 section 6.3.4), with the USE of RFC 6154 section 3.
func (s *Folders) Create(c *command.Call) error {
	c.SP()
	given := c.Mailbox(s.UTF8())
	use := storage.UseNone
	if c.Try(' ') {
		use = createUse(c)
	}
	if err := c.End(); err != nil {
		return err
	}
	// A trailing delimiter announces children, which any mailbox may have.
	name := strings.TrimSuffix(given, storage.Delimiter)
	if use == useImpossible {
		return command.No("USEATTR", "That special-use attribute is not supported") // RFC 6154 section 3
	}
	ctx, cancel := s.Storage()
	defer cancel()
	at, err := s.placeOf(ctx, name)
	if err != nil {
		return err
	}
	box, err := s.store.CreateMailbox(ctx, at.account, at.name, use)
	if err != nil {
		return s.useTaken(ctx, name, use, err)
	}
	if at.above.ID != 0 {
		if err := s.inheritRights(ctx, at.above.ID, box.ID); err != nil {
			return err
		}
	}
	c.Code = "MAILBOXID (" + objectid.Mailbox(box.ID) + ")" // RFC 8474 section 4.1
	if box.Name != at.name && s.Rev2() {
		// The name was normalised (RFC 9051 section 6.3.9.7).
		s.W.Raw("* LIST ()")
		s.ListName(box.Name)
		s.W.Raw(` ("OLDNAME" (`)
		s.W.Mailbox(name)
		s.W.Raw("))\r\n")
	}
	return nil
}

// inheritRights copies the parent's ACL to a mailbox created in another account, so that its
// creator can use it (RFC 4314 section 3.1 leaves this to the server).
func (s *Folders) inheritRights(ctx context.Context, above, box int64) error {
	grants, err := s.store.Grants(ctx, above)
	if err != nil {
		return err
	}
	for _, g := range grants {
		if err := s.store.SetRights(ctx, box, g.Identifier, 0, g.Rights); err != nil {
			return err
		}
	}
	return nil
}

// useTaken distinguishes a special use that is taken from a name that is taken.
func (s *Folders) useTaken(ctx context.Context, name string, use storage.SpecialUse,
	err error) error {
	if use == storage.UseNone || storage.KindOf(err) != storage.KindExists {
		return err
	}
	if _, missing := s.store.Mailbox(ctx, s.Who.AccountID, name); missing != nil {
		return command.No("USEATTR", "Another mailbox has that special use")
	}
	return err
}

// specialUses are the attributes a client may ask for.
var specialUses = map[string]storage.SpecialUse{
	`\ARCHIVE`: storage.UseArchive, `\DRAFTS`: storage.UseDrafts, `\JUNK`: storage.UseJunk,
	`\SENT`: storage.UseSent, `\TRASH`: storage.UseTrash,
}

// useImpossible stands for an unsupported USE: \All, \Flagged, an unknown attribute, or several at
// once.
const useImpossible storage.SpecialUse = "impossible"

func createUse(c *command.Call) storage.SpecialUse {
	use := storage.UseNone
	c.List(func() {
		if !c.TryWord("USE") {
			c.Fail("Unknown CREATE parameter")
		}
		c.SP()
		c.List(func() { use = specialUse(c, use) })
	})
	return use
}

func specialUse(c *command.Call, before storage.SpecialUse) storage.SpecialUse {
	use, known := specialUses[strings.ToUpper(c.Attribute())]
	if !known || before != storage.UseNone {
		return useImpossible
	}
	return use
}
