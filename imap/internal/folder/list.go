package folder

import (
	"strings"
	"unicode/utf8"

	"trivet/imap/internal/command"
	"trivet/imap/wire"
	"trivet/internal/base/textutil"
	"trivet/storage"
)

// Bounds of LIST beyond those of the line.
const (
	MaxPatterns   = 64
	maxPatternLen = 1024 // bytes of the reference and a pattern together
)

// listing is a LIST command (RFC 9051 section 6.3.9, RFC 5258, RFC 6154).
type listing struct {
	patterns []string
	extended bool // the command has options or parenthesised patterns (RFC 5258 section 1)

	// Selection options.
	subscribed, recursive, specialUse bool
	// Return options. CHILDREN and SPECIAL-USE are always returned.
	returnSubscribed bool
	status           []string // RFC 5819
	myRights         bool     // RFC 8440
	metadata         []string // RFC 9590
	metadataOptions  metadataOptions
}

// List answers LIST.
func (s *Folders) List(c *command.Call) error {
	l, err := listArguments(s, c)
	if err != nil {
		return err
	}
	if len(l.patterns) == 1 && l.patterns[0] == "" {
		s.W.Raw("* LIST (\\Noselect) \"/\" \"\"\r\n") // the client asked only for the hierarchy delimiter
		return nil
	}
	names, err := s.Names()
	if err != nil {
		return err
	}
	for _, name := range names.Sorted {
		if l.wants(names, name) {
			if err := s.listResponse(&l, names, name); err != nil {
				return err
			}
		}
	}
	return nil
}

func listArguments(s *Folders, c *command.Call) (listing, error) {
	var l listing
	c.SP()
	if c.Peek() == '(' {
		l.extended = true
		c.List(func() { l.selectOption(c) })
		c.SP()
	}
	reference := c.Octets()
	c.SP()
	pattern := func() {
		if p, ok := readPattern(c, reference, s.UTF8()); ok {
			l.patterns = append(l.patterns, p)
		}
		if len(l.patterns) > MaxPatterns {
			c.Fail("Too many patterns")
		}
	}
	if c.Peek() == '(' {
		l.extended = true
		c.List(pattern)
	} else {
		pattern()
	}
	if c.Try(' ') {
		l.extended = true
		if !c.TryWord("RETURN") {
			c.Fail("Expected RETURN")
		}
		c.SP()
		c.List(func() { s.returnOption(&l, c) })
	}
	if l.recursive && !l.subscribed && !l.specialUse {
		c.Fail("RECURSIVEMATCH needs another selection option")
	}
	return l, c.End()
}

// readPattern reads a pattern of LIST or LSUB and joins it to the reference. If either is not a
// valid name, ok is false: it matches no mailbox, which is not an error.
func readPattern(c *command.Call, reference string, utf8Names bool) (pattern string, ok bool) {
	if c.Peek() == '"' {
		pattern = c.Octets()
	} else {
		pattern = c.ListMailbox()
	}
	if pattern == "" { // an empty pattern asks for the root name, which all mailboxes share
		return "", true
	}
	reference, referenceOK := decodeName(reference, utf8Names)
	pattern, ok = decodeName(pattern, utf8Names)
	if len(reference)+len(pattern) > maxPatternLen {
		c.Fail("The pattern is too long")
	}
	return reference + pattern, ok && referenceOK
}

// decodeName decodes a name as [wire.Decoder.Mailbox] does, but leaves the failure to its caller.
func decodeName(name string, utf8Names bool) (string, bool) {
	switch {
	case strings.EqualFold(name, storage.Inbox):
		return storage.Inbox, true
	case utf8Names || !textutil.IsASCII(name):
		return name, utf8.ValidString(name)
	}
	name, err := wire.DecodeUTF7(name)
	return name, err == nil
}

func (l *listing) selectOption(c *command.Call) {
	switch c.Word() {
	case "SUBSCRIBED":
		l.subscribed, l.returnSubscribed = true, true
	case "RECURSIVEMATCH":
		l.recursive = true
	case "SPECIAL-USE":
		l.specialUse = true
	case "REMOTE": // there are no remote mailboxes
	default:
		c.Fail("Unknown LIST selection option")
	}
}

func (s *Folders) returnOption(l *listing, c *command.Call) {
	switch c.Word() {
	case "SUBSCRIBED":
		l.returnSubscribed = true
	case "CHILDREN", "SPECIAL-USE":
	case "STATUS": // RFC 5819
		c.SP()
		l.status = s.statusArguments(c)
	case "MYRIGHTS":
		l.myRights = true
	case "METADATA":
		c.SP()
		if c.Ahead("(MAXSIZE ") || c.Ahead("(DEPTH ") {
			l.metadataOptions = metadataOptionList(c)
			c.SP()
		}
		l.metadata = entryNames(c)
	default:
		c.Fail("Unknown LIST return option")
	}
}

// wants reports whether a name is in the answer.
func (l *listing) wants(names *Names, name string) bool {
	if !matchAny(l.patterns, name) {
		return false
	}
	if l.selects(names, name) {
		return true
	}
	return l.recursive && l.leadsOn(names, name)
}

// selects reports whether the selection options hold of the name itself.
func (l *listing) selects(names *Names, name string) bool {
	box, exists := names.Boxes[name]
	switch {
	case l.subscribed && !names.Subscribed[name]:
		return false
	case l.specialUse && (box.SpecialUse == storage.UseNone || box.Owner != ""): // the client looks for its user's own
		return false
	}
	// List a nonexistent name if it leads to children (RFC 9051 section 6.3.9.3).
	return exists || l.subscribed || names.superior[name] && !l.specialUse && !l.reaches(names, name)
}

// reaches reports whether the patterns match all descendants of name.
func (l *listing) reaches(names *Names, name string) bool {
	for other := range names.Boxes {
		if strings.HasPrefix(other, name+storage.Delimiter) && !matchAny(l.patterns, other) {
			return false
		}
	}
	return true
}

// leadsOn reports whether name has a descendant that meets the selection options but not the
// patterns, which makes name itself be listed (RFC 5258 section 3.5).
func (l *listing) leadsOn(names *Names, name string) bool {
	return names.anyBelow(name, func(other string) bool {
		return l.selects(names, other) && !matchAny(l.patterns, other)
	})
}

// childInfo names the selection options that hold of something below a name (RFC 5258 section 3.5).
func (l *listing) childInfo(names *Names, name string) string {
	selected := func(other string) bool { return l.selects(names, other) }
	if !l.recursive || !names.anyBelow(name, selected) {
		return ""
	}
	var options []string
	if l.subscribed {
		options = append(options, `"SUBSCRIBED"`)
	}
	if l.specialUse {
		options = append(options, `"SPECIAL-USE"`)
	}
	return ` ("CHILDINFO" (` + strings.Join(options, " ") + "))"
}

func (s *Folders) listResponse(l *listing, names *Names, name string) error {
	box, exists := names.Boxes[name]
	s.W.Raw("* LIST (")
	switch {
	case exists:
	case l.extended: // implies \Noselect (RFC 5258 section 3)
		s.W.Raw(`\NonExistent `)
	default: // RFC 3501 clients know only \Noselect
		s.W.Raw(`\Noselect `)
	}
	s.W.Raw(names.ChildrenAttribute(name))
	if box.SpecialUse != storage.UseNone {
		s.W.SP()
		s.W.Raw(string(box.SpecialUse))
	}
	if l.returnSubscribed && names.Subscribed[name] {
		s.W.Raw(` \Subscribed`)
	}
	s.W.Byte(')')
	s.ListName(name)
	s.W.Raw(l.childInfo(names, name))
	s.W.CRLF()
	if !exists {
		return nil
	}
	return s.listDetails(l, name, &box)
}

// listDetails writes what RETURN asked for beside the LIST response of a mailbox.
func (s *Folders) listDetails(l *listing, name string, box *Mailbox) error {
	if l.myRights {
		s.myRightsResponse(name, box.Rights)
	}
	if !box.Rights.Has(storage.RightRead) {
		return nil
	}
	if l.metadata != nil {
		if _, err := s.metadataResponse(name, box.AccountID, box.ID, l.metadata,
			l.metadataOptions); err != nil {
			return err
		}
	}
	if l.status != nil {
		return s.StatusResponse(name, &box.Mailbox, l.status)
	}
	return nil
}
