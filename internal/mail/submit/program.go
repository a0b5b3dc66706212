package submit

import (
	"cmp"
	"context"
	"errors"
	"io"
	"net/mail"
	"net/netip"
	"slices"
	"strings"
	"time"

	"trivet/internal/base/lazyregexp"
	"trivet/internal/base/textutil"
	"trivet/internal/mail/envelope"
	"trivet/storage/message"
)

// Program is a program on this machine that sends mail. It has not logged in, so groups and forwards treat it
// like another server. But its header is repaired, and its mail waits for a full mailbox.
type Program struct {
	// ID tells a message without a Message-ID from an equal one, so that a retry is delivered once. It may be empty.
	ID      string
	Written time.Time // the date of a message that has none; zero for now
	Login   string    // of its Unix user
	Address string    // stands for that user, and is no account's
	Domain  string    // the hosted domain that signs, and whose postmaster gets the bounces
	// Outside lets it write to other mail systems, and use unassigned addresses of hosted domains in From.
	Outside bool
	// Name and From make the author of a message that has none. Either may be empty.
	Name, From string
	// IsMachine reports whether a domain is a name of this machine.
	IsMachine func(domain string) bool

	replaced string
	moved    bool
	refusals []*Error // of single recipients, or of the message for each of them
	taken    bool     // some recipient gets the message
}

// Sent is the outcome of a program's message that somebody has got.
type Sent struct {
	Replaced string // the author that [Program.Address] has replaced, if any
	Moved    bool   // that author is in Reply-To
	Refusal  *Error // of the first recipient who was refused for good, if any
}

// SendFor delivers a program's message to the recipients who are not refused. After an error nobody has it.
// Programs do not send again, so the postmaster gets a bounce for every permanent refusal.
func (s *Service) SendFor(ctx context.Context, p Program, to []string, content io.Reader) (Sent, error) {
	t := s.beginFor(&p)
	if err := t.addRecipients(ctx, to, nil); err != nil {
		return Sent{}, err
	}

	head := make(prefixBuffer, 0, maxRefusedHeader)
	err := t.process(ctx, io.TeeReader(content, &head), func(t *Transaction, m *Message) error {
		if err := t.Route(ctx, m); err != nil {
			return err
		}
		return t.Deliver(ctx, m)
	})

	switch refusal, _ := errors.AsType[*Error](err); {
	case err == nil && p.taken:
		return Sent{p.replaced, p.moved, cmp.Or(p.refusals...)}, nil
	case err == nil:
		return Sent{}, cmp.Or(cmp.Or(p.refusals...), errNoUser)
	case !refusal.Temporary():
		if err := t.reportRefusal(ctx, head, refusal); err != nil && s.Refusal("sendmail", err).Temporary() {
			return Sent{}, err // so that the message is offered, and reported, again
		} else if err != nil {
			s.cfg.Logger.Warn("the postmaster was not told of a refusal", "id", t.id, "error", err)
		}
	}
	return Sent{}, err
}

func (s *Service) beginFor(p *Program) *Transaction {
	return &Transaction{service: s, id: NewID() + "-1", program: p,
		source: Source{IP: netip.AddrFrom4([4]byte{127, 0, 0, 1}), Helo: p.Login + ".localhost", Protocol: "sendmail"},
		sender: Sender{Path: envelope.Path{Local: "postmaster", Domain: p.Domain}, UTF8: true}}
}

// acceptExternal refuses a recipient in another mail system, unless the program may write there.
func (p *Program) acceptExternal() error {
	if p.Outside {
		return nil
	}
	return refuse(550, 7, 1, "The user "+p.Login+" may write only to hosted addresses; see the policy sendmail-outside")
}

// repairForProgram completes a program's header. An author that the program may not use moves to Reply-To,
// unless there is one.
func (t *Transaction) repairForProgram(ctx context.Context, m *Message) error {
	p := t.program
	h, err := parseHeader(qualifyAuthor(m.header, p.Address))
	if err != nil {
		return err
	}

	if !h.has["From"] {
		h.from, h.has["From"] = []string{p.defaultAuthor()}, true
		h.add("From", formatMailbox(shortName(p.Name), h.from[0]))
	}
	h.complete(p.Address, t.id, cmp.Or(p.Written, m.received))
	if !h.has["Message-ID"] {
		m.id = deriveID(m.id, p.Login+" "+cmp.Or(p.ID, t.id))
	}
	h.replaceSender(p.Address)
	h.qualifyRecipients(p.Domain)
	m.header, m.separator = h.bytes(), crlf

	author := h.from[0]
	switch {
	case len(h.from) == 1 && strings.EqualFold(author, p.Address):
	case len(h.from) == 1 && author == p.Login+"@"+textutil.DomainOf(author) && p.IsMachine(textutil.DomainOf(author)):
		name := cmp.Or(h.mailbox("From"), new(mail.Address)).Name
		m.header = slices.Concat(newField("From", formatMailbox(shortName(name), p.Address)).Raw,
			message.WithoutFields(m.header, func(f message.Field) bool { return f.Is("From") }))
	case len(h.from) == 1 && p.Outside && t.service.isUnassigned(ctx, author):
		p.Domain = strings.ToLower(textutil.DomainOf(author))
	default:
		p.replaced, p.moved = author, !hasReplyTo(m.header)
		m.header = rewriteFrom(m.header, p.Login, p.Address, p.moved)
	}
	return nil
}

// qualifyRecipients adds a domain to the names without one in To and Cc, which some smarthosts refuse.
func (h *parsedHeader) qualifyRecipients(domain string) {
	for i, f := range h.fields {
		if !f.Is("To") && !f.Is("Cc") || strings.ContainsAny(f.Value(), `"(:`) { // a comma might not end an address
			continue
		}

		list := strings.Split(f.Value(), ",")
		for n, address := range list {
			if name := strings.TrimSpace(address); bareName.MatchString(name) {
				list[n] = strings.Replace(address, name, name+"@"+domain, 1)
			}
		}
		if qualified := strings.Join(list, ","); qualified != f.Value() {
			h.fields[i] = newField(string(f.Name), strings.ReplaceAll(qualified, ",", ",\r\n "))
		}
	}
}

var bareName = lazyregexp.New(`^[\w+-]+(\.[\w+-]+)*$`)

func (p *Program) defaultAuthor() string {
	if addresses, ok := parseAddressList(p.From); ok {
		return addresses[0]
	}
	return p.Address
}

// isUnassigned reports whether an address is hosted, and surely nobody's.
func (s *Service) isUnassigned(ctx context.Context, address string) bool {
	to, err := s.cfg.Store.Resolve(ctx, address)
	return err == nil && to.Local && !to.Route.Assigned()
}
