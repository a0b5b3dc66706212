package search

import (
	"slices"
	"strings"
	"time"
	"unicode/utf8"

	"golang.org/x/text/encoding/charmap"
	"golang.org/x/text/encoding/htmlindex"

	"trivet/imap/internal/command"
	"trivet/imap/internal/selection"
	"trivet/imap/wire"
	"trivet/internal/mail/filter"
	"trivet/internal/mail/objectid"
	"trivet/storage"
	"trivet/storage/mailbox"
)

// searchTarget holds the view and message being matched, for IMAP-specific search keys.
type searchTarget struct {
	view *selection.View
	item *storage.Item
}

// Bounds of one SEARCH beyond those of the line.
const (
	maxSearchKeys = 1000
	maxTextKeys   = 50 // BODY and TEXT, which read whole messages
)

// searchParser reads search keys into a filter.
type searchParser struct {
	*command.Call
	selection *selection.Selection
	view      *selection.View              // nil: more than one mailbox is searched, and there are no sequence numbers
	decode    func(string) (string, error) // converts a string from the command's CHARSET to UTF-8
	target    searchTarget
	fields    storage.Fields // fields that the search keys need in addition to the filter's
	keysN     int
	textN     int
	modseqs   bool  // MODSEQ was among the keys
	err       error // an error that is not a syntax error
}

// charset prepares for strings in another charset. RFC 9051 section 6.4.4 asks for US-ASCII and UTF-8.
func (p *searchParser) charset(name string) error {
	if p.Err() != nil || strings.EqualFold(name, "UTF-8") || strings.EqualFold(name, "US-ASCII") {
		return nil // see needle
	}
	enc, err := htmlindex.Get(name)
	if err != nil {
		return command.No("BADCHARSET (US-ASCII UTF-8)", "Unknown charset")
	}
	p.decode = enc.NewDecoder().String
	return nil
}

// keys reads keys up to the end of the command.
func (p *searchParser) keys() filter.Filter {
	all := filter.And{p.key()}
	for p.Try(' ') {
		all = append(all, p.key())
	}
	return all
}

// The filters that match every message and none.
var (
	everything filter.Filter = filter.And{}
	nothing    filter.Filter = filter.Or{}
)

func (p *searchParser) key() filter.Filter {
	if p.keysN++; p.keysN > maxSearchKeys {
		p.Fail("Too many search keys")
	}
	switch {
	case p.Err() != nil:
		return nothing
	case p.Peek() == '(':
		var list filter.And
		p.List(func() { list = append(list, p.key()) })
		if len(list) == 0 {
			p.Fail("Expected a search key")
		}
		return list
	case p.AtSet():
		return p.set(false)
	}
	switch word := p.Word(); word {
	case "NOT": // NOT and OR recurse into the parser, so they cannot be in the table of keys
		return filter.Not{Filter: p.operand()}
	case "OR":
		return filter.Or{p.operand(), p.operand()}
	default:
		if read, known := searchKeys[word]; known {
			return read(p)
		}
	}
	p.Fail("Unknown search key")
	return nothing
}

// searchKey reads the arguments of a search key.
type searchKey func(*searchParser) filter.Filter

// searchKeys has the keys of RFC 3501, RFC 9051 and their extensions.
var searchKeys = map[string]searchKey{
	"ALL": constant(everything), "RECENT": isRecent, "OLD": negated(isRecent), "NEW": isNew,
	"ANSWERED": flagged(storage.FlagAnswered), "UNANSWERED": negated(flagged(storage.FlagAnswered)),
	"DELETED": flagged(storage.FlagDeleted), "UNDELETED": negated(flagged(storage.FlagDeleted)),
	"DRAFT": flagged(storage.FlagDraft), "UNDRAFT": negated(flagged(storage.FlagDraft)),
	"FLAGGED": flagged(storage.FlagFlagged), "UNFLAGGED": negated(flagged(storage.FlagFlagged)),
	"SEEN": flagged(storage.FlagSeen), "UNSEEN": negated(flagged(storage.FlagSeen)),
	"KEYWORD": (*searchParser).keyword, "UNKEYWORD": negated((*searchParser).keyword),
	"LARGER": (*searchParser).larger, "SMALLER": (*searchParser).smaller,
	"BEFORE": dated(filter.Received, before), "ON": dated(filter.Received, on),
	"SINCE":      dated(filter.Received, since),
	"SENTBEFORE": dated(filter.Sent, before), "SENTON": dated(filter.Sent, on),
	"SENTSINCE": dated(filter.Sent, since),
	"SUBJECT":   textIn(filter.Subject), "FROM": textIn(filter.From),
	"TO": textIn(filter.To), "CC": textIn(filter.Cc), "BCC": textIn(filter.Bcc),
	"BODY": textIn(filter.Body | filter.Markup | filter.Enclosed), "TEXT": textIn(filter.Anywhere),
	"HEADER": (*searchParser).header, "UID": (*searchParser).uid,

	"MODSEQ":  (*searchParser).modseq,                                  // RFC 7162
	"YOUNGER": (*searchParser).younger, "OLDER": (*searchParser).older, // RFC 5032
	"SAVEDBEFORE": dated(filter.Saved, before), "SAVEDON": dated(filter.Saved, on), // RFC 8514
	"SAVEDSINCE": dated(filter.Saved, since), "SAVEDATESUPPORTED": constant(everything),
	"UIDAFTER": uidBeyond(true), "UIDBEFORE": uidBeyond(false), // RFC 9738
	"EMAILID": (*searchParser).emailID, "THREADID": (*searchParser).threadID, // RFC 8474
}

func constant(f filter.Filter) searchKey { return func(*searchParser) filter.Filter { return f } }

func negated(key searchKey) searchKey {
	return func(p *searchParser) filter.Filter { return filter.Not{Filter: key(p)} }
}

func flagged(f storage.Flags) searchKey { return constant(filter.Flag(f)) }

func (p *searchParser) keyword() filter.Filter {
	p.SP()
	return filter.Keyword(p.Atom())
}

// uidFilter returns a filter that looks only at a message's UID.
func uidFilter(test func(uid uint32) bool) filter.Filter {
	return filter.Func{Needs: filter.NeedUID, Test: func(m *filter.Message) bool { return test(m.UID) }}
}

// isRecent matches what is \Recent in this session (RFC 3501 section 6.4.4).
func isRecent(p *searchParser) filter.Filter {
	return uidFilter(func(uid uint32) bool {
		return command.Within(p.target.view.Recent, uid) && !p.selection.Rev2()
	})
}

func isNew(p *searchParser) filter.Filter {
	return filter.And{isRecent(p), filter.Not{Filter: filter.Flag(storage.FlagSeen)}}
}

// modseq reads MODSEQ with the entry and type that may stand before its number. All flags of a message share one
// modification sequence here, so that these make no difference (RFC 7162 section 3.1.5).
func (p *searchParser) modseq() filter.Filter {
	p.SP()
	if p.Peek() == '"' {
		if !strings.HasPrefix(strings.ToLower(p.String()), "/flags/") {
			p.Fail("Unknown MODSEQ entry")
		}
		p.SP()
		if word := p.Word(); word != "ALL" && word != "PRIV" && word != "SHARED" {
			p.Fail("Unknown MODSEQ entry type")
		}
		p.SP()
	}
	n := uint64(p.Number64())
	p.modseqs = true
	return filter.Func{Needs: filter.NeedMetadata, Test: func(m *filter.Message) bool {
		return m.ModSeq >= n
	}}
}

// age reads a number of seconds, and returns the time that long ago (RFC 5032).
func (p *searchParser) age() time.Time {
	p.SP()
	return time.Now().Add(-time.Duration(p.NZNumber()) * time.Second)
}

func (p *searchParser) younger() filter.Filter { return filter.Since{Time: p.age()} }

// older parses OLDER, which includes a message of exactly the given age.
func (p *searchParser) older() filter.Filter {
	return filter.Before{Time: p.age().Add(time.Nanosecond)}
}

func (p *searchParser) emailID() filter.Filter {
	p.SP()
	id := p.AString()
	return filter.Func{Needs: filter.NeedMetadata, Test: func(m *filter.Message) bool {
		return objectid.Email(m.ID) == id
	}}
}

func (p *searchParser) threadID() filter.Filter {
	p.SP()
	id := p.AString()
	p.fields |= mailbox.FieldThreadID
	return filter.Func{Needs: filter.NeedEnvelope, Test: func(*filter.Message) bool {
		return p.target.item.Thread.ID == id
	}}
}

func (p *searchParser) larger() filter.Filter {
	p.SP()
	return filter.Larger(p.Number64())
}

func (p *searchParser) smaller() filter.Filter {
	p.SP()
	return filter.Smaller(p.Number64())
}

// Days compare without time and zone (RFC 9051 section 6.4.4).

func before(of filter.Date, day time.Time) filter.Filter {
	return filter.Before{Of: of, Time: day, OwnZone: true}
}

func since(of filter.Date, day time.Time) filter.Filter {
	return filter.Since{Of: of, Time: day, OwnZone: true}
}

func on(of filter.Date, day time.Time) filter.Filter {
	return filter.And{since(of, day), before(of, day.AddDate(0, 0, 1))}
}

func dated(of filter.Date, compare func(filter.Date, time.Time) filter.Filter) searchKey {
	return func(p *searchParser) filter.Filter {
		p.SP()
		return compare(of, p.Date())
	}
}

// textIn reads a string to look for in some places. Every message has the empty string.
func textIn(places filter.Place) searchKey {
	return func(p *searchParser) filter.Filter {
		if places&filter.Body != 0 {
			if p.textN++; p.textN > maxTextKeys {
				p.Fail("Too many BODY and TEXT search keys")
			}
		}
		if needle := p.needle(); needle != "" {
			return filter.Text{In: places, Value: needle}
		}
		return everything
	}
}

func (p *searchParser) header() filter.Filter {
	p.SP()
	return filter.Text{In: filter.Header, Field: p.AString(), Value: p.needle()}
}

// needle reads a search string. Invalid UTF-8 is decoded as Windows-1252, because JavaMail clients
// send Latin-1 without declaring it.
func (p *searchParser) needle() string {
	p.SP()
	text, decode := p.Octets(), p.decode
	if decode == nil && !utf8.ValidString(text) {
		decode = charmap.Windows1252.NewDecoder().String
	}
	if decode != nil {
		decoded, err := decode(text)
		if err != nil {
			p.err = command.No("BADCHARSET (US-ASCII UTF-8)", "The search text is not valid in the given charset")
		}
		text = decoded
	}
	return text
}

func (p *searchParser) uid() filter.Filter {
	p.SP()
	return p.set(true)
}

func (p *searchParser) set(uid bool) filter.Filter {
	set := p.Set()
	if p.Err() != nil {
		return nothing
	}
	switch {
	case !uid && !set.Saved && p.selection.ByUID():
		p.err = command.UIDRequired()
	case p.view == nil && (!uid || set.Saved):
		p.Fail("Sequence numbers are valid only in the selected mailbox") // RFC 7377 section 2.2
		return nothing
	case set.Saved: // use the previous saved result, even if this search replaces it
		set, uid = wire.Set{Ranges: slices.Clone(p.view.Saved)}, true
	case !uid:
		// Fix the messages now, even for an updating search (RFC 5267 section 4.3).
		set, uid = wire.Set{Ranges: p.view.UIDsNumbered(set)}, true
	}
	// "*" differs between the views searched, and changes for a search that is kept up to date.
	var last uint32
	uids := set.Resolve(last)
	return uidFilter(func(uid uint32) bool {
		if now := p.target.view.LastUID(); now != last {
			last, uids = now, set.Resolve(now)
		}
		return command.Within(uids, uid)
	})
}

func (p *searchParser) operand() filter.Filter {
	if !p.Deeper() {
		return nothing
	}
	defer p.Leave()
	p.SP()
	return p.key()
}

// uidBeyond parses UIDAFTER and UIDBEFORE (RFC 9738 section 3.2). The argument is a UID or "$",
// meaning the nearest end of the saved result. The keys exist only if a message limit is set.
func uidBeyond(after bool) searchKey {
	return func(p *searchParser) filter.Filter {
		if p.selection.MaxMessages == 0 {
			p.Fail("Unknown search key")
		}
		p.SP()
		lowest, highest := p.oneUID()
		return uidFilter(func(uid uint32) bool {
			return highest != 0 && (after && uid > highest || !after && uid < lowest)
		})
	}
}

// oneUID reads a UID, or "$" for the ends of the last result that was saved; 0 if that has none.
func (p *searchParser) oneUID() (lowest, highest uint32) {
	if p.Peek() != '$' {
		uid := p.NZNumber()
		return uid, uid
	}
	p.Set()
	switch {
	case p.view == nil:
		p.Fail("$ is valid only in the selected mailbox") // RFC 7377 section 2.2
	case len(p.view.Saved) > 0:
		return p.view.Saved[0].Lo, p.view.Saved[len(p.view.Saved)-1].Hi
	}
	return 0, 0
}
