package mail

import (
	"context"
	"crypto/sha256"
	"fmt"
	"io"

	service "trivet/internal/mail"
)

// identityOf returns what the copies of a message share. Anybody can forge it, so it only finds candidates.
func identityOf(m *service.Message) string {
	e := m.ParseEnvelope()
	if e.MessageID == "" {
		return ""
	}
	return fmt.Sprintf("%q", []string{e.MessageID, e.Date, authorOf(e).Address, e.Subject, m.Preview})
}

// mergeOwnCopies shows mail to oneself once: the requested copy, or else one that is open.
func (c *conversation) mergeOwnCopies(ctx context.Context, u *service.User) {
	var shown []messageView
	places := map[string]int{}
	for _, m := range c.Messages {
		i, known := places[m.identity]
		if !known || m.identity == "" || m.Folder.outgoing() == shown[i].Folder.outgoing() ||
			!sameBody(ctx, u, m.ref, shown[i].ref) {
			places[m.identity] = len(shown)
			shown = append(shown, m)
			continue
		}
		if m.Name == c.Name || m.Open && !shown[i].Open {
			shown[i], m = m, shown[i]
		}
		if m.Folder.outgoing() {
			shown[i].Bcc = m.Bcc
		}
		c.copies = append(c.copies, m)
		delete(places, m.identity)
	}
	c.Messages = shown
}

// sameBody reports whether two messages can be read, and have equal bodies.
func sameBody(ctx context.Context, u *service.User, a, b service.Ref) bool {
	first, firstErr := bodyDigest(ctx, u, a)
	second, secondErr := bodyDigest(ctx, u, b)
	return firstErr == nil && secondErr == nil && first == second
}

func bodyDigest(ctx context.Context, u *service.User, ref service.Ref) (string, error) {
	c, err := u.Open(ctx, ref)
	if err != nil {
		return "", err
	}
	defer c.Close()
	h := sha256.New()
	_, err = io.Copy(h, io.NewSectionReader(c.Body, c.Root.BodyOffset, c.Body.Size()-c.Root.BodyOffset))
	return string(h.Sum(nil)), err
}
