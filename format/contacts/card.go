package contacts

import (
	"bufio"
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"io"
	"strings"

	"trivet/format/contentline"
	"trivet/format/recipient"
	"trivet/format/textfile"
	"trivet/internal/base/xlsx"
)

// Card is one entry of an address book.
type Card struct {
	contentline.Component // in UTF-8, and without the encodings of version 2.1

	// The following fields are set when reading. Editing does not update them.
	Line      int // first line in the file
	Name      string
	Addresses []string
	Shortened bool    // a property was too long, and is left out
	Problem   Problem // empty: none
	// Omissions describes, in English, data in the file that was dropped or has no field of its
	// own.
	Omissions []string
	// Flawed says that some of them are more than a column that is kept in the note.
	Flawed bool

	identity *Card // for a CSV row, the properties used by Fingerprint
}

// maxOmissions limits the omissions recorded per card.
const maxOmissions = 50

func (c *Card) omit(what string) {
	c.Flawed = true
	c.remark(what)
}

func (c *Card) remark(what string) {
	if len(c.Omissions) < maxOmissions {
		c.Omissions = append(c.Omissions, what)
	} else {
		c.Omissions[maxOmissions-1] = "further omissions are not listed"
	}
}

// Fingerprint identifies a complete card that has no UID. It is stable across exports and differs
// between people with the same name.
func (c *Card) Fingerprint() []byte {
	return fmt.Append(nil, cmp.Or(c.identity, c).All("FN", "N", "ORG", "EMAIL", "TEL", "ADR"))
}

// Problem identifies a defect in a card.
type Problem string

// The problems.
const (
	NoAddress  Problem = "no-address"
	BadAddress Problem = "bad-address" // the card keeps its valid addresses
	Damaged    Problem = "damaged"     // cut off, or too large; it has no Addresses
)

// ErrFormat is returned for a file that is not an address book.
var ErrFormat = errors.New("this is neither vCard nor CSV with a column of email addresses or " +
	"phone numbers")

// Read calls f for each card of a file, until f fails. It reads the file twice, so that an ambiguous one fails
// before its first card; see [textfile] for the charset.
func Read(file io.ReadSeeker, charset string, f func(Card) error) error {
	complete := func(c Card) error { return f(c.completed()) }

	stream := bufio.NewReader(file)
	if signature, _ := stream.Peek(len(xlsx.Signature)); string(signature) == xlsx.Signature {
		return readCSV(stream, complete)
	}

	raw, err := textfile.Unchecked(stream)
	if err != nil {
		return errors.Join(ErrFormat, err)
	}
	head, err := raw.Head()
	if err != nil {
		return err
	}
	if bytes.Contains(bytes.ToUpper(head), []byte("BEGIN:VCARD")) {
		return readVCardFile(file, raw, charset, complete)
	}

	if _, err := file.Seek(0, io.SeekStart); err != nil {
		return err
	}
	if err := textfile.Check(file, charset); err != nil {
		return err
	}
	text, err := textfile.NewReader(file, charset)
	if err != nil {
		return err
	}
	return readCSV(text, complete)
}

// ErrNotOneCard is returned by [Parse] unless the input is exactly one complete vCard.
var ErrNotOneCard = errors.New("expected exactly one complete vCard")

// Parse reads a single vCard.
func Parse(data []byte) (card *Card, _ error) {
	in := bufio.NewReaderSize(bytes.NewReader(data), len(data)+1)
	r := vcardReader{in: in, emit: func(c Card) error {
		if card != nil || c.Problem == Damaged {
			return ErrNotOneCard
		}
		card = new(c.completed())
		return nil
	}}
	if err := r.read(); card == nil || err != nil {
		return nil, ErrNotOneCard
	}
	return card, nil
}

func (c Card) completed() Card {
	c.Kind, c.Name = "VCARD", c.shownName()
	if c.Problem == "" {
		c.findAddresses()
	}
	return c
}

func (c *Card) shownName() string {
	var n [3]string // family, given, middle
	copy(n[:], c.Get("N").Split(';'))
	name := cmp.Or(c.Get("FN").Text(), strings.TrimSpace(n[1]+" "+n[2]+" "+n[0]),
		strings.Join(c.Get("ORG").Split(';'), " "))
	return strings.Join(strings.Fields(name), " ")
}

func (c *Card) findAddresses() {
	for _, p := range c.Properties {
		if p.Name != "EMAIL" {
			continue
		}
		list, err := recipient.Parse(p.Text())
		if err != nil {
			c.Problem = BadAddress
		}
		for _, a := range list {
			c.Addresses = append(c.Addresses, a.Address)
		}
	}
	if len(c.Addresses) == 0 {
		c.Problem = cmp.Or(c.Problem, NoAddress)
	}
}
