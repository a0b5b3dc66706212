package fetch

import (
	"slices"

	"trivet/imap/internal/command"
	"trivet/imap/wire"
	"trivet/internal/mail/acl"
	"trivet/storage"
	"trivet/storage/mailbox"
)

// itemKind is the type of a FETCH item.
type itemKind uint8

const (
	itemUID itemKind = iota
	itemFlags
	itemInternalDate
	itemSize
	itemModSeq   // RFC 7162
	itemSaveDate // RFC 8514
	itemEmailID  // RFC 8474
	itemThreadID // RFC 8474
	itemPreview  // RFC 8970
	itemEnvelope
	itemBodyStructure
	itemBody       // BODY without a section: the structure without its extensions
	itemSection    // BODY[…], RFC822, RFC822.HEADER, RFC822.TEXT
	itemBinary     // BINARY[…]
	itemBinarySize // BINARY.SIZE[…]
)

// fetchItem is one FETCH item.
type fetchItem struct {
	kind    itemKind
	name    string // the item's name in the response
	section wire.Section
	partial wire.Partial
	bare    bool // an RFC822… item: its response names no section
	seen    bool // fetching the item sets \Seen
}

// Request is a FETCH command.
type Request struct {
	items  []fetchItem
	fields storage.Fields // the fields to read from storage
	body   bool           // an item needs the message's bytes or structure
	seen   bool           // an item sets \Seen
	flags  bool           // FLAGS is among the items

	excerpts   *storage.Excerpts // cache of header excerpts; may be nil
	modifiers  fetchModifiers
	descending bool // from the last message to the first

	nowSeen  []uint32 // ascending UIDs on which this command set \Seen; their FLAGS must be sent
	sentSeen []uint32 // those of nowSeen that have been sent
	sent     int      // number of messages sent
	failure  error    // error of one item, reported after all messages are sent
}

// maxFetchItems bounds the items of one FETCH.
const maxFetchItems = 200

// Fetch answers FETCH and UID FETCH (RFC 9051 section 6.4.5).
func (s *Fetcher) Fetch(c *command.Call) error {
	c.SP()
	set := c.Set()
	c.SP()
	f := fetchArguments(c)
	f.modifiers = s.fetchModifiers(c)
	if err := c.End(); err != nil {
		return err
	}
	s.impliedItems(f)
	if c.UID && !s.ByUID() && !slices.ContainsFunc(f.items, func(it fetchItem) bool { return it.kind == itemUID }) {
		f.items = slices.Insert(f.items, 0, fetchItem{kind: itemUID, name: itemNames[itemUID]})
	}
	numbers, err := s.View.Messages(set, c.UID)
	if err != nil {
		return err
	}
	if m := f.modifiers.partial; m.Given && s.OverLimit(m.Size()) {
		return command.No(s.MessageLimit(), "Too many messages to fetch; select fewer") // RFC 9738 section 3.1: nothing is done
	}
	if numbers, err = s.modifiedNumbers(f.modifiers, set, numbers); err != nil {
		return err
	}
	numbers = s.Limit(c, numbers)
	f.descending = c.Limit != ""
	if f.seen && !s.View.ReadOnly && s.View.Rights.Has(acl.MarkSeen) {
		if err := s.markSeen(f, numbers); err != nil {
			return err
		}
	}
	if err := s.FetchAll(f, s.View, numbers); err != nil {
		s.unmarkUnsent(f)
		return err
	}
	if f.failure == nil && f.sent < command.Count(numbers) {
		c.Code, c.Text = "EXPUNGEISSUED", "Some messages were expunged" // RFC 5530
	}
	if f.failure != nil && c.Limit != "" {
		s.Untagged("NO", c.Limit, "Message limit reached; only the last messages were sent") // the tagged NO has a code of its own
	}
	return f.failure
}

// markSeen sets \Seen with one log command before the messages are sent, so that a slow client
// never blocks the writer. Without a quorum, the FETCH proceeds without setting the flag.
func (s *Fetcher) markSeen(f *Request, numbers []wire.Range) error {
	err := s.Each(numbers, 0, func(_ uint32, it *storage.Item) error {
		if it.Flags&storage.FlagSeen == 0 {
			f.nowSeen = append(f.nowSeen, it.UID)
		}
		return nil
	})
	if err != nil || len(f.nowSeen) == 0 {
		return err
	}
	if !s.changeSeen(f.nowSeen, storage.FlagsAdd) {
		f.nowSeen = nil
	}
	return nil
}

// unmarkUnsent undoes markSeen for the messages that a refused FETCH has not sent.
func (s *Fetcher) unmarkUnsent(f *Request) {
	slices.Sort(f.sentSeen)
	unsent := slices.DeleteFunc(f.nowSeen, func(uid uint32) bool {
		_, sent := slices.BinarySearch(f.sentSeen, uid)
		return sent
	})
	if len(unsent) > 0 && s.W.Err() == nil {
		s.changeSeen(unsent, storage.FlagsRemove)
	}
}

// changeSeen adds or removes \Seen, and reports whether that worked.
func (s *Fetcher) changeSeen(uids []uint32, op storage.FlagOp) bool {
	change := storage.FlagChange{Op: op, Flags: storage.FlagSeen}
	for _, r := range wire.Compact(uids) {
		change.UIDs = append(change.UIDs, storage.Range{First: r.Lo, Last: r.Hi})
	}
	_, err := s.ChangeFlags(change)
	if err != nil {
		s.Log.Warn("imap change \\Seen", "error", err)
	}
	return err == nil
}

// fetchArguments reads the macro, item or list of items.
func fetchArguments(c *command.Call) *Request {
	f := &Request{}
	if c.Peek() == '(' {
		c.List(func() { f.add(c, fetchItemOf(c)) })
		if len(f.items) == 0 {
			c.Fail("Expected a FETCH item")
		}
		return f
	}
	for macro, kinds := range fetchMacros {
		if c.TryWord(macro) {
			for _, k := range kinds {
				f.add(c, fetchItem{kind: k, name: itemNames[k]})
			}
			return f
		}
	}
	f.add(c, fetchItemOf(c))
	return f
}

// ReadPeekItems reads a list of items that are fetched without setting \Seen, for NOTIFY.
func ReadPeekItems(c *command.Call) *Request {
	f := &Request{}
	c.List(func() { f.add(c, fetchItemOf(c)) })
	f.seen = false
	return f
}

// fetchMacros lists the items of the FETCH macros (RFC 9051 section 6.4.5).
var fetchMacros = map[string][]itemKind{
	"ALL":  {itemFlags, itemInternalDate, itemSize, itemEnvelope},
	"FAST": {itemFlags, itemInternalDate, itemSize},
	"FULL": {itemFlags, itemInternalDate, itemSize, itemEnvelope, itemBody},
}

// itemNames are the items without a section.
var itemNames = map[itemKind]string{
	itemUID: "UID", itemFlags: "FLAGS", itemInternalDate: "INTERNALDATE", itemSize: "RFC822.SIZE",
	itemModSeq: "MODSEQ", itemSaveDate: "SAVEDATE", itemEmailID: "EMAILID", itemThreadID: "THREADID", itemPreview: "PREVIEW",
	itemEnvelope: "ENVELOPE", itemBodyStructure: "BODYSTRUCTURE", itemBody: "BODY",
}

// fetchWords maps the first word of a FETCH item to the item.
var fetchWords = map[string]fetchItem{
	"UID":           {kind: itemUID},
	"FLAGS":         {kind: itemFlags},
	"INTERNALDATE":  {kind: itemInternalDate},
	"RFC822.SIZE":   {kind: itemSize},
	"MODSEQ":        {kind: itemModSeq},
	"SAVEDATE":      {kind: itemSaveDate},
	"EMAILID":       {kind: itemEmailID},
	"THREADID":      {kind: itemThreadID},
	"PREVIEW":       {kind: itemPreview},
	"ENVELOPE":      {kind: itemEnvelope},
	"BODYSTRUCTURE": {kind: itemBodyStructure},
	"BODY":          {kind: itemBody},
	"BODY.PEEK":     {kind: itemSection},
	"BINARY":        {kind: itemBinary, name: "BINARY", seen: true},
	"BINARY.PEEK":   {kind: itemBinary, name: "BINARY"},
	"BINARY.SIZE":   {kind: itemBinarySize, name: "BINARY.SIZE"},
	"RFC822":        {kind: itemSection, name: "RFC822", bare: true, seen: true},
	"RFC822.HEADER": {kind: itemSection, name: "RFC822.HEADER", bare: true, section: wire.Section{Kind: wire.SectionHeader}},
	"RFC822.TEXT":   {kind: itemSection, name: "RFC822.TEXT", bare: true, seen: true, section: wire.Section{Kind: wire.SectionText}},
}

func fetchItemOf(c *command.Call) fetchItem {
	word := c.Word()
	it, known := fetchWords[word]
	switch {
	case !known:
		c.Fail("Unknown FETCH item")
	case word == "BODY" && c.Peek() == '[':
		it = fetchItem{kind: itemSection, seen: true}
		fallthrough
	case word == "BODY.PEEK":
		it.name = "BODY"
		it.section = c.Section()
		it.partial = c.Partial()
	case it.kind == itemBinary:
		it.section.Part = c.BinarySection()
		it.partial = c.Partial()
	case it.kind == itemBinarySize:
		it.section.Part = c.BinarySection()
	case it.name == "":
		it.name = itemNames[it.kind]
	}
	if it.kind == itemPreview {
		lazyModifier(c)
	}
	return it
}

// add adds an item to the request, with the fields that it needs.
func (f *Request) add(c *command.Call, it fetchItem) {
	if len(f.items) == maxFetchItems {
		c.Fail("Too many FETCH items")
		return
	}
	f.items = append(f.items, it)
	f.seen = f.seen || it.seen
	switch it.kind {
	case itemFlags:
		f.flags = true
	case itemPreview:
		f.fields |= storage.FieldPreview
	case itemThreadID:
		f.fields |= mailbox.FieldThreadID
	case itemEnvelope:
		f.fields |= storage.FieldEnvelope
	case itemBodyStructure:
		f.fields |= storage.FieldBodyStructure
	case itemBody:
		f.fields |= storage.FieldStructure
	case itemSection, itemBinary, itemBinarySize:
		f.body = true
		if len(it.section.Part) > 0 || it.section.Kind != wire.SectionAll {
			f.fields |= storage.FieldStructure
		}
	}
}

// wholeOnce reports whether the request needs nothing of a body but all its bytes, once.
func (f *Request) wholeOnce() bool {
	whole := 0
	for _, it := range f.items {
		switch {
		case it.kind < itemBody:
		case it.kind == itemSection && it.section.Kind == wire.SectionAll &&
			len(it.section.Part) == 0 && it.partial == wire.Partial{}:
			whole++
		default:
			return false
		}
	}
	return whole == 1
}
