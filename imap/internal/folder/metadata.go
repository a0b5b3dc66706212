package folder

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"trivet/imap/internal/command"
	"trivet/storage"
)

// Annotations (RFC 5464). Server annotations (mailbox "") are stored per account.

// metadataOptions holds the options of a GETMETADATA command.
type metadataOptions struct {
	maxSize int64 // largest value to return; 0: no limit
	depth   int   // levels of descendant entries to return
}

// anyDepth stands for "infinity".
const anyDepth = 1 << 20

// maxEntries bounds the entries of one command.
const maxEntries = 100

// GetMetadata answers GETMETADATA.
func (s *Folders) GetMetadata(c *command.Call) error {
	var o metadataOptions
	c.SP()
	if c.Peek() == '(' {
		o = metadataOptionList(c)
		c.SP()
	}
	name := c.Mailbox(s.UTF8())
	c.SP()
	if c.Ahead("(MAXSIZE ") || c.Ahead("(DEPTH ") { // the examples in RFC 5464 put the options here
		o = metadataOptionList(c)
		c.SP()
	}
	entries := entryNames(c)
	if err := c.End(); err != nil {
		return err
	}
	account, mailbox := s.Who.AccountID, int64(0)
	if name != "" {
		box, err := s.Lookup(name, storage.RightRead)
		if err != nil {
			return err
		}
		account, mailbox = box.AccountID, box.ID
	}
	long, err := s.metadataResponse(name, account, mailbox, entries, o)
	if err == nil && long > 0 {
		c.Code = fmt.Sprintf("METADATA LONGENTRIES %d", long) // RFC 5464 section 4.2.1
	}
	return err
}

func metadataOptionList(c *command.Call) (o metadataOptions) {
	c.List(func() {
		switch c.Word() {
		case "MAXSIZE":
			c.SP()
			o.maxSize = c.Number64()
		case "DEPTH":
			c.SP()
			switch word := c.Word(); word {
			case "0":
			case "1":
				o.depth = 1
			case "INFINITY":
				o.depth = anyDepth
			default:
				c.Fail("DEPTH must be 0, 1 or infinity")
			}
		default:
			c.Fail("Unknown GETMETADATA option")
		}
	})
	return o
}

func entryNames(c *command.Call) []string {
	var names []string
	one := func() {
		if len(names) == maxEntries {
			c.Fail("Too many entries")
		}
		names = append(names, strings.ToLower(c.AString()))
	}
	if c.Peek() == '(' {
		c.List(one)
	} else {
		one()
	}
	return names
}

// metadataResponse writes the METADATA response of a mailbox, if there is anything in it, and returns the size of the largest
// value that was left out.
func (s *Folders) metadataResponse(name string, account, mailbox int64, entries []string,
	o metadataOptions) (long int, err error) {
	ctx, cancel := s.Storage()
	defer cancel()
	all, err := s.store.Annotations(ctx, account, mailbox, s.Who.AccountID)
	if err != nil {
		return 0, err
	}
	first := true
	for _, a := range all {
		if !slices.ContainsFunc(entries, func(entry string) bool { return o.covers(entry, a.Entry) }) {
			continue
		}
		if o.maxSize > 0 && int64(len(a.Value)) > o.maxSize {
			long = max(long, len(a.Value))
			continue
		}
		if first {
			s.W.Raw("* METADATA ")
			s.W.Mailbox(name)
			s.W.Raw(" (")
		} else {
			s.W.SP()
		}
		first = false
		s.W.AString(a.Entry)
		s.W.SP()
		s.W.String(string(a.Value))
	}
	if !first {
		s.W.Raw(")\r\n")
	}
	return long, nil
}

// covers reports whether a request for entry also returns other.
func (o metadataOptions) covers(entry, other string) bool {
	rest, below := strings.CutPrefix(other, entry+"/")
	return other == entry || below && strings.Count(rest, "/") < o.depth
}

// SetMetadata answers SETMETADATA.
func (s *Folders) SetMetadata(c *command.Call) error {
	c.SP()
	name := c.Mailbox(s.UTF8())
	c.SP()
	var entries []storage.Annotation
	c.List(func() {
		a := storage.Annotation{Entry: c.AString()}
		c.SP()
		if value, ok := c.NString(); ok {
			a.Value = []byte(value)
		}
		if len(entries) == maxEntries {
			c.Fail("Too many entries")
		}
		entries = append(entries, a)
	})
	if err := c.End(); err != nil {
		return err
	}
	account := s.Who.AccountID
	if name != "" {
		box, err := s.Lookup(name, metadataRights(entries))
		if err != nil {
			return err
		}
		account = box.AccountID
		for i := range entries {
			entries[i].Mailbox = box.ID
		}
	}
	ctx, cancel := s.Storage()
	defer cancel()
	return metadataError(s.store.Annotate(ctx, account, s.Who.AccountID, entries), entries)
}

// metadataRights returns the rights needed to set entries. Shared entries need the write right (RFC
// 5464 section 3.3).
func metadataRights(entries []storage.Annotation) storage.Rights {
	for _, a := range entries {
		if !strings.HasPrefix(strings.ToLower(a.Entry), "/private/") {
			return storage.RightRead + storage.RightWrite
		}
	}
	return storage.RightRead
}

// metadataError gives the response codes of RFC 5464 section 4.3.
func metadataError(err error, entries []storage.Annotation) error {
	var e *storage.Error
	if !errors.As(err, &e) || e.Kind != storage.KindTooLarge {
		return err
	}
	for _, a := range entries {
		if len(a.Value) > storage.MaxAnnotation {
			return command.No(fmt.Sprintf("METADATA MAXSIZE %d", storage.MaxAnnotation), "The value is too large")
		}
	}
	return command.No("METADATA TOOMANY", "There are too many annotations")
}
