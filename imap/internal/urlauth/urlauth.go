package urlauth

import (
	"context"
	"crypto/rand"
	"crypto/sha256"
	"errors"
	"io"
	"slices"
	"strings"

	"trivet/imap/imapurl"
	"trivet/imap/internal/command"
	"trivet/imap/internal/fetch"
	"trivet/imap/internal/folder"
	"trivet/storage"
)

// maxURLs bounds the URLs of one command.
const maxURLs = 100

// urlList parses URLs to the end of the command, calling behind after each.
func urlList(c *command.Call, behind func()) ([]string, error) {
	var urls []string
	for c.SP() {
		urls = append(urls, c.AString())
		behind()
		if len(urls) > maxURLs {
			c.Fail("Too many URLs")
		}
		if c.AtEnd() {
			break
		}
	}
	return urls, c.End()
}

func readMechanism(c *command.Call) {
	c.SP()
	if c.Word() != imapurl.Mechanism {
		c.Fail("INTERNAL is the only mechanism")
	}
}

// GenURLAuth answers GENURLAUTH.
func (s *Resolver) GenURLAuth(c *command.Call) error {
	urls, err := urlList(c, func() { readMechanism(c) })
	if err != nil {
		return err
	}
	for i, text := range urls {
		if urls[i], err = s.authorise(text); err != nil {
			return err
		}
	}
	s.W.Raw("* GENURLAUTH")
	for _, text := range urls {
		s.W.SP()
		s.W.String(text)
	}
	s.W.CRLF()
	return nil
}

// authorise appends a token to a URL, which must belong to the logged-in user.
func (s *Resolver) authorise(text string) (string, error) {
	u, ok := imapurl.ParseAuthorised(text)
	switch {
	case !ok:
		return "", command.Bad("Expected a message URL that ends in URLAUTH= and an access identifier")
	case u.Token != "":
		return "", command.Bad("The URL is authorised already")
	case !strings.EqualFold(u.Owner, s.Who.Address):
		return "", command.Bad("The URL must have your user name before the host, with %40 for @")
	}
	ctx, cancel := s.Storage()
	defer cancel()
	box, err := s.folders.Find(ctx, u.Mailbox, storage.RightRead)
	if isMissing(err) {
		return "", command.Bad("The URL names no mailbox that you may read")
	}
	if err != nil {
		return "", err
	}
	key, err := s.store.URLKey(ctx, s.Who.AccountID, box.ID)
	if err == nil && key == nil {
		key, err = s.store.MakeURLKey(ctx, s.Who.AccountID, box.ID, false)
	}
	return u.Sign(key), err
}

// isMissing reports whether err means that an object does not exist or is hidden from the user.
func isMissing(err error) bool {
	var st *command.Status
	if err == nil || errors.As(err, &st) {
		return err != nil
	}
	kind := storage.KindOf(err)
	return kind == storage.KindNotFound || kind == storage.KindInvalid
}

// URLFetch answers URLFETCH. It returns NIL for an unavailable URL without giving the reason.
func (s *Resolver) URLFetch(c *command.Call) error {
	urls, err := urlList(c, func() {})
	if err != nil {
		return err
	}
	found := make([]content, len(urls))
	defer func() {
		for _, o := range found {
			if o.Body != nil {
				_ = o.Body.Close()
			}
		}
	}()
	for i, text := range urls {
		if found[i], err = s.fetchURL(text); err != nil && !isMissing(err) {
			return err
		}
	}
	s.W.Raw("* URLFETCH")
	for i, text := range urls {
		s.W.SP()
		s.W.String(text)
		if found[i].Body == nil {
			s.W.Raw(" NIL")
			continue
		}
		s.W.SP()
		s.W.LiteralHeader(found[i].Size(), false)
		if _, err := io.Copy(fetch.WithoutNUL{W: s.W}, found[i]); err != nil {
			s.W.Fail(err)
		}
	}
	s.W.CRLF()
	return nil
}

// fetchURL opens the content of an authorised URL, if the URL is valid and the user may use it.
func (s *Resolver) fetchURL(text string) (content, error) {
	refused := command.No("", "The URL is invalid or cannot be accessed")
	u, ok := imapurl.ParseAuthorised(text)
	if !ok || u.Token == "" {
		return content{}, refused
	}
	ctx, cancel := s.Storage()
	defer cancel()
	box, key, err := s.authority(ctx, u)
	if err != nil && !isMissing(err) {
		return content{}, err
	}
	if key == nil { // do the same work without a key, so that timing does not reveal mailboxes
		key = make([]byte, sha256.Size)
		rand.Read(key)
	}
	if !u.Verify(key) || !u.Expires.IsZero() && s.now().After(u.Expires) {
		return content{}, refused
	}
	may, err := s.mayUse(ctx, u)
	if err != nil {
		return content{}, err
	}
	if !may {
		return content{}, refused
	}
	return s.contentOf(ctx, box, u.URL)
}

// authority returns a URL's mailbox, checked against its owner's current rights, and its signing
// key.
func (s *Resolver) authority(ctx context.Context,
	u imapurl.Authorised) (box folder.Mailbox, key []byte, err error) {
	owner, err := s.store.AccountByAddress(ctx, u.Owner)
	if err == nil && owner.Disabled {
		err = command.No("", "The account is disabled")
	}
	if err == nil {
		box, err = s.folders.FindFor(ctx, owner.ID, owner.Address, u.Mailbox, storage.RightRead)
	}
	if err == nil {
		key, err = s.store.URLKey(ctx, owner.ID, box.ID)
	}
	return box, key, err
}

// mayUse reports whether the URL's access identifier admits the logged-in user.
func (s *Resolver) mayUse(ctx context.Context, u imapurl.Authorised) (bool, error) {
	switch u.Access {
	case "user":
		return strings.EqualFold(u.User, s.Who.Address), nil
	case "submit": // the submission server checks on whose behalf it submits
		submitters, err := s.store.URLSubmitters(ctx)
		return slices.Contains(submitters, s.Who.Address), err
	}
	return true, nil // every session that gets here is authenticated
}

// ResetKey answers RESETKEY.
func (s *Resolver) ResetKey(c *command.Call) error {
	if c.AtEnd() {
		ctx, cancel := s.Storage()
		defer cancel()
		return s.store.RemoveURLKeys(ctx, s.Who.AccountID)
	}
	c.SP()
	name := c.Mailbox(s.UTF8())
	for c.Peek() == ' ' {
		readMechanism(c)
	}
	if err := c.End(); err != nil {
		return err
	}
	ctx, cancel := s.Storage()
	defer cancel()
	box, err := s.folders.Find(ctx, name, storage.RightRead)
	if err != nil {
		return err
	}
	c.Code = "URLMECH " + imapurl.Mechanism
	_, err = s.store.MakeURLKey(ctx, s.Who.AccountID, box.ID, true)
	return err
}

// TellMechanisms sends URLMECH on SELECT if the user has a URLAUTH key for the mailbox.
func (s *Resolver) TellMechanisms(mailbox int64) {
	ctx, cancel := s.Storage()
	defer cancel()
	key, err := s.store.URLKey(ctx, s.Who.AccountID, mailbox)
	if err == nil && key != nil {
		s.Untagged("OK", "URLMECH "+imapurl.Mechanism, "URLs to this mailbox are authorised")
	}
}
