package dkim

import (
	"encoding/base64"
	"errors"
	"fmt"
	"io"
	"slices"
	"strconv"
	"strings"
	"time"
)

// signedFields are signed if present, with all their instances.
var signedFields = []string{
	"From", "Sender", "Reply-To", "Subject", "Date", "Message-ID", "To", "Cc", "In-Reply-To", "References",
	"MIME-Version", "Content-Type", "Content-Transfer-Encoding", "Content-Disposition", "Content-Language",
	"Resent-From", "Resent-Sender", "Resent-Date", "Resent-To", "Resent-Cc", "Resent-Message-ID",
	"List-Id", "List-Help", "List-Unsubscribe", "List-Unsubscribe-Post", "List-Subscribe", "List-Post", "List-Owner", "List-Archive",
}

// oversignedFields are listed once more than they occur, so that adding an instance, which a client
// might display, breaks the signature (RFC 6376 section 8.15).
var oversignedFields = []string{
	"From", "Reply-To", "Subject", "Date", "Message-ID", "To", "Cc",
	"MIME-Version", "Content-Type", "Content-Transfer-Encoding",
}

// maxSignedKeys limits the fields in a signature. An ordinary message has 30.
const maxSignedKeys = 200

// SignedKeys returns the field names for the h= tag of a signature over h.
func SignedKeys(h Header) []string {
	var keys []string
	for _, name := range signedFields {
		for range h.All(name) {
			keys = append(keys, name)
		}
	}
	return append(keys, oversignedFields...)
}

// Signer signs a message that is written to it. Its Write never fails. Make it
// with [NewSigner].
type Signer struct {
	splitter Splitter
	bodies   Bodies
	keys     []PrivateKey
	header   Header
	hash     *BodyHash
	lifetime time.Duration
}

var _ io.Writer = (*Signer)(nil)

// NewSigner returns a Signer that signs with each of keys, using relaxed canonicalisation. If
// lifetime is positive, the signatures expire after it.
func NewSigner(keys []PrivateKey, lifetime time.Duration) (*Signer, error) {
	for _, k := range keys {
		if _, err := algorithmOf(k.Key); err != nil {
			return nil, err
		}
		if k.Domain == "" || k.Selector == "" {
			return nil, errors.New("a DKIM key needs a domain and a selector")
		}
	}
	s := &Signer{keys: keys, lifetime: lifetime}
	s.hash = s.bodies.Want(Relaxed, NoLimit)
	s.splitter.Begin = func(h Header) { s.header = h }
	s.splitter.Body = func(p []byte) { s.bodies.Write(p) }
	return s, nil
}

func (s *Signer) Write(p []byte) (int, error) { return s.splitter.Write(p) }

// Fields ends the message and returns the DKIM-Signature fields to prepend. It fails if the message
// has no From field, because the signature would never verify.
func (s *Signer) Fields(now time.Time) (string, error) {
	if err := s.splitter.Close(); err != nil {
		return "", fmt.Errorf("sign: %w", err)
	}
	if len(s.header.All("From")) == 0 {
		return "", errors.New("sign: the message has no From")
	}
	keys := SignedKeys(s.header)
	var out strings.Builder
	for _, key := range s.keys {
		tags := []string{"v=1"}
		if s.lifetime > 0 {
			tags = append(tags, "x="+strconv.FormatInt(now.Add(s.lifetime).Unix(), 10))
		}
		f, err := SignField("DKIM-Signature", tags, key, s.header, keys, s.hash.Sum(), now)
		if err != nil {
			return "", err
		}
		out.WriteString(string(f))
	}
	return out.String(), nil
}

// SignField returns a signature field with the given name, starting with the tags in own. It signs
// the fields of h that keys names, and the relaxed body hash bodyHash.
func SignField(name string, own []string, key PrivateKey, h Header, keys []string, bodyHash []byte, now time.Time) (Field, error) {
	if len(keys) > maxSignedKeys {
		return "", fmt.Errorf("sign: the message has %d fields to sign, more than %d", len(keys), maxSignedKeys)
	}
	algorithm, err := key.Algorithm()
	if err != nil {
		return "", err
	}
	tags := append(slices.Clone(own), "a="+string(algorithm), "c=relaxed/relaxed", "d="+key.Domain, "s="+key.Selector,
		"t="+strconv.FormatInt(now.Unix(), 10), "h="+strings.Join(keys, ":"),
		"bh="+base64.StdEncoding.EncodeToString(bodyHash))
	unsigned := Fold(name, append(tags, "b="))
	s := Signature{Field: unsigned, HeaderKeys: keys, header: Relaxed}
	signature, err := key.Sign(s.signed(h))
	if err != nil {
		return "", err
	}
	return Fold(name, append(tags, "b="+base64.StdEncoding.EncodeToString(signature))), nil
}

// foldAt is the line length at which fields are folded (RFC 5322 section 2.1.1).
const foldAt = 76

// Fold formats tags as a folded header field. The last tag, b=, may be broken anywhere. Other tags
// are broken only after colons, since white space elsewhere would change their value.
func Fold(name string, tags []string) Field {
	var out strings.Builder
	out.WriteString(name + ":")
	column := len(name) + 1
	piece := func(s string, space string) {
		if column+len(space)+len(s) > foldAt {
			out.WriteString("\r\n\t")
			column, space = 8, ""
		}
		out.WriteString(space + s)
		column += len(space) + len(s)
	}
	for i, tag := range tags {
		if i == len(tags)-1 {
			foldSignature(&out, tag)
			break
		}
		space := " "
		for part := range strings.SplitAfterSeq(tag+";", ":") {
			piece(part, space)
			space = ""
		}
	}
	out.WriteString("\r\n")
	return Field(out.String())
}

// foldSignature writes the b= tag on lines of its own, so that the preceding text does not depend
// on its value.
func foldSignature(out *strings.Builder, tag string) {
	const width = foldAt - 8
	for tag != "" {
		n := min(width, len(tag))
		out.WriteString("\r\n\t" + tag[:n])
		tag = tag[n:]
	}
}
