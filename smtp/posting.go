package smtp

import (
	"bytes"
	"context"
	"crypto/sha256"
	"crypto/tls"
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	"trivet/spam"
	"trivet/spf/dkim"
	"trivet/spf/dmarc"
	"trivet/storage"
	"trivet/storage/message"
)

// posting is one form of a message that is stored and sent on: the message itself, or what the
// members of a group or the target of a forward get of it.
type posting struct {
	key      string // tells the postings of a transaction apart; empty: the message itself
	sender   path   // reverse path
	fields   []byte // in front of the header
	signers  []string
	sealer   string // the domain that seals what was found (ARC); empty: none
	accounts []int64
	outbound []storage.OutboundRecipient
	missing  []string // targets here that do not exist; they fail in the queue, which reports it

	ofGroup    bool             // sender is the owner of a group
	subscribed bool             // outbound are members of a list, who get a link to leave
	header     []byte           // in place of the message's own; nil: that
	structure  *message.Message // of the message with header
	notice     string           // a message of ours that accounts get instead; empty: none
}

func (p *posting) goesNowhere() bool { return len(p.accounts)+len(p.outbound)+len(p.missing) == 0 }

// missingRecipients are reported to the owner of a group, or else to the postmaster.
func (p *posting) missingRecipients() (list []storage.OutboundRecipient) {
	notify := storage.NotifyNever | storage.NotifyPostmaster
	if p.ofGroup && p.sender != (path{}) {
		notify = storage.NotifyFailure
	}
	for _, address := range p.missing {
		list = append(list, storage.OutboundRecipient{Address: address, Notify: notify})
	}
	return list
}

// leaves reports whether it goes to another system.
func (p *posting) leaves() bool {
	return slices.ContainsFunc(p.outbound, func(r storage.OutboundRecipient) bool {
		return !r.Delivered
	})
}

// incomingMessage is a message that has come whole, on its way to be stored.
type incomingMessage struct {
	spool  *spool
	header []byte // without its empty line; repaired, if it was submitted
	blank  string // that line; empty: there is none, and no body
	offset int64  // where the body begins in spool
	id     [sha256.Size]byte
	now    time.Time
	author []string // the domain of From that signs, if it was submitted

	structure *message.Message // of the header and the body

	found   *Authenticity  // nil: who sent it was not checked
	methods []string       // what was found, in words
	results []byte         // the field that says what was found
	junk    bool           // it is to be put aside
	judged  []spam.Verdict // for each of the accounts that get it
	status  string         // the field that says what it was judged
}

// receive is positive only if the message has come whole and the storage has accepted it for every
// recipient.
func (s *session) receive(b *body, now time.Time) *reply {
	b.open(s.envelope())
	sp := s.server.newSpool()
	defer sp.Close()
	into, evidence := s.evidence(sp)
	_, err := io.CopyBuffer(into, b, sp.buffers.piece)
	if r := b.outcome(err); r != nil {
		return r
	}
	if r := s.tidy(sp, &b.text); r != nil {
		return r
	}
	m := &incomingMessage{spool: sp, offset: b.header, now: now}
	b.digest.Sum(m.id[:0])
	header, err := sp.first(b.header)
	if err != nil {
		return s.temporary(err)
	}
	m.cut(header)
	if r := s.examine(m, evidence); r != nil {
		b.found = m.found
		return r
	}
	b.found = m.found
	return s.store(m)
}

// store is the rest for a message whose sender is known.
func (s *session) store(m *incomingMessage) *reply {
	if s.submits() {
		if r := s.repair(m); r != nil {
			return r
		}
	}
	if err := m.scan(); err != nil {
		return s.temporary(err)
	}
	postings, r := s.postings(m)
	if r != nil {
		return r
	}
	if r := s.judge(m, postings); r != nil {
		return r
	}
	return s.deliverAll(m, postings)
}

// emptyLine ends a header.
const emptyLine = "\r\n"

// cut takes the header with its empty line.
func (m *incomingMessage) cut(header []byte) {
	m.header = header
	if string(header) == emptyLine || bytes.HasSuffix(header, []byte("\r\n"+emptyLine)) {
		m.header, m.blank = header[:len(header)-len(emptyLine)], emptyLine
	}
}

// repair makes a submitted message fit to be sent. One without a Message-ID is never taken for a
// repetition of another.
func (s *session) repair(m *incomingMessage) *reply {
	d, r := s.compose(m.header, m.now)
	if r != nil {
		return r
	}
	if !d.seen["Message-ID"] {
		m.id = derived(m.id, s.transaction)
	}
	m.header, m.blank = d.header(), emptyLine
	from := d.from[0]
	if domain, err := storage.CanonicalDomain(domainOf(from)); err ==
		nil {
		m.author = []string{domain}
	}
	return nil
}

// derived is the id of a part of a transaction, equal for its repetition.
func derived(id [sha256.Size]byte, key string) [sha256.Size]byte {
	return sha256.Sum256(append(id[:], key...))
}

// postings are what is to be stored of a message, the message itself first.
func (s *session) postings(m *incomingMessage) ([]posting, *reply) {
	own := posting{sender: s.mail.from, signers: m.author}
	var others []posting
	for _, r := range s.rcpts {
		for _, a := range r.to.Accounts {
			own.accounts = append(own.accounts, a.ID)
		}
		own.missing = append(own.missing, r.to.Missing...)
		if s.submits() {
			own.outbound = append(own.outbound, r.outbound()...)
			continue
		}
		if len(r.to.Remote) > 0 {
			forward, refusal := s.expander().forwarding(m, r)
			if refusal != nil {
				return nil, refusal
			}
			others = append(others, forward)
		}
	}
	if onward := s.expander().passedOn(m); !onward.goesNowhere() {
		others = append(others, onward)
	}
	for _, g := range s.groups() {
		expansion, refusal := s.expander().expansion(m, g)
		if refusal != nil {
			return nil, refusal
		}
		others = append(others, expansion...)
	}
	if own.goesNowhere() {
		return others, nil
	}
	return append([]posting{own}, others...), nil
}

// groups are those among the recipients, each once.
func (s *session) groups() []storage.Group {
	var groups []storage.Group
	seen := map[string]bool{}
	for _, r := range s.rcpts {
		for _, g := range r.to.Groups {
			if !seen[g.Address] {
				seen[g.Address] = true
				groups = append(groups, g)
			}
		}
	}
	return groups
}

// deliverAll stores all postings by one command: all that the message becomes is there, or nothing
// is, and a repetition is recognised as a whole.
func (s *session) deliverAll(m *incomingMessage, postings []posting) *reply {
	ctx, cancel := s.server.ctx, context.CancelFunc(func() {})
	if d := s.server.cfg.Limits.DeliverTime; d > 0 {
		ctx, cancel = context.WithTimeout(ctx, d)
	}
	defer cancel()
	onward, r := s.expander().filtered(ctx, m, postings)
	if r != nil {
		return r
	}
	postings = append(postings, onward...)
	var all []storage.Delivery
	defer func() {
		for _, d := range all {
			d.Content.Close()
		}
	}()
	for i := range postings {
		d, r := s.delivery(ctx, m, &postings[i])
		if r != nil {
			return r
		}
		all = append(all, d)
	}
	if len(all) > 0 {
		all[0].Submission = s.submission()
		all[0].Trail.To = s.asWritten()
	}
	if s.handOver != nil {
		s.handOver(all)
		all = nil
		return nil
	}
	if _, err := s.server.cfg.Store.DeliverAll(ctx, all); err != nil {
		return s.failure(err)
	}
	responder{s}.answerAway(ctx, m)
	s.passReport(ctx, m)
	s.tellWritten(m)
	return answer(250, 2, 0, 0, "Ok: id="+s.transaction)
}

// passReport gives a report of DMARC or on TLS to whoever reads those (RFC 7489 section 7.2.1.1),
// if its own sender is proven.
func (s *session) passReport(ctx context.Context, m *incomingMessage) {
	if s.server.cfg.Report == nil || m.found == nil || m.found.DMARC.Result != dmarc.Pass {
		return
	}
	subject, _ := message.FindHeader(m.header, "Subject")
	if _, is := cutFold([]byte(strings.TrimSpace(subject)), "Report Domain:"); is {
		s.server.cfg.Report(ctx, m.read(&posting{}))
	}
}

// delivery is a posting as it is stored; its content is to be closed.
func (s *session) delivery(
	ctx context.Context, m *incomingMessage, post *posting,
) (storage.Delivery, *reply) {
	if post.notice != "" {
		return s.noticeDelivery(ctx, m, post)
	}
	prefix := s.trace(m.now, post)
	if !post.leaves() {
		post.signers = nil // RSA is most of what a submission costs, and nobody here asks for it
	}
	signatures, err := s.signatures(ctx, m, post)
	if err != nil {
		return storage.Delivery{}, s.temporary(fmt.Errorf("sign the message: %w", err))
	}
	prefix = slices.Concat(prefix, []byte(signatures), []byte(m.status), m.results, post.fields)
	structure := m.structure
	if post.structure != nil {
		structure = post.structure
	}
	content, err := s.server.cfg.Store.PrepareScanned(ctx,
		io.MultiReader(bytes.NewReader(prefix), m.octets(post)), structure.Below(prefix))
	if err != nil {
		return storage.Delivery{}, s.failure(err)
	}
	d := storage.Delivery{
		Transaction: m.id,
		Content:     content,
		Received:    m.now,
		Recipients:  post.accounts,
		Junk:        m.junk,
		Verdicts:    KeptVerdicts(m.judged),
		Proved:      m.proved(),
		Overflow:    s.overflow(m, post),
	}
	if post.key != "" {
		d.Transaction = derived(m.id, post.key)
	}
	// A submitted copy that has to wait for room keeps the options of DSN.
	if len(post.outbound)+len(post.missing) > 0 || s.submits() {
		d.Outbound = s.outbound(m, post)
	}
	d.Trail = s.trail(post)
	d.Trail.Verdict = strings.Join(m.methods, "; ")
	if m.status != "" {
		d.Trail.Verdict = strings.TrimPrefix(d.Trail.Verdict+"; "+m.judgement(), "; ")
	}
	return d, nil
}

// proved is the domain of the author, if a login or DMARC has authenticated it.
func (m *incomingMessage) proved() string {
	switch {
	case len(m.author) > 0:
		return m.author[0]
	case m.found != nil && m.found.DMARC.Result == dmarc.Pass:
		return m.found.DMARC.Domain
	}
	return ""
}

// octets are those of the message without what is put in front of it.
func (m *incomingMessage) octets(post *posting) io.Reader {
	header := m.header
	if post.header != nil {
		header = post.header
	}
	return io.MultiReader(bytes.NewReader(header),
		strings.NewReader(m.blank), m.spool.from(m.offset))
}

// read gives what is stored below the trace fields and signatures.
func (m *incomingMessage) read(post *posting) io.Reader {
	return io.MultiReader(bytes.NewReader(post.fields), m.octets(post))
}

// scan looks at the message once, for all who want to know what is in it.
func (m *incomingMessage) scan() (err error) {
	m.structure, err = m.scanned(m.header)
	return err
}

// scanned is the structure of the message with a header.
func (m *incomingMessage) scanned(header []byte) (*message.Message, error) {
	s := message.NewScanner()
	s.Write(header)
	io.WriteString(s, m.blank)
	_, err := io.Copy(s, m.spool.from(m.offset))
	return s.Finish(), err
}

// signatures signs a posting with the active keys of its domains (RFC 6376).
func (s *session) signatures(
	ctx context.Context, m *incomingMessage, post *posting,
) (string, error) {
	var keys []dkim.PrivateKey
	for _, domain := range post.signers {
		active, err := s.keys(ctx, domain)
		if err != nil {
			return "", err
		}
		keys = append(keys, active...)
	}
	seal, err := s.seal(ctx, m, post)
	if len(keys) == 0 || err != nil {
		return seal, err
	}
	signer, err := dkim.NewSigner(keys, 0)
	if err != nil {
		return "", fmt.Errorf("sign: %w", err)
	}
	if _, err := io.Copy(signer, m.read(post)); err != nil {
		return "", fmt.Errorf("sign: %w", err)
	}
	fields, err := signer.Fields(m.now)
	return fields + seal, err
}

// keys are those that sign for a domain; none if it is not ours.
func (s *session) keys(ctx context.Context, domain string) ([]dkim.PrivateKey, error) {
	known, err := s.server.cfg.Store.DKIMKeys(ctx, domain)
	if err != nil && storage.KindOf(err) == storage.KindNotFound {
		return nil, nil
	}
	return SigningKeys(known), err
}

// SigningKeys are the keys of a domain that sign.
func SigningKeys(known []storage.DKIMKey) []dkim.PrivateKey {
	var keys []dkim.PrivateKey
	for _, k := range known {
		if k.State == storage.DKIMActive {
			keys = append(keys, dkim.PrivateKey{
				Domain:   k.Domain,
				Selector: k.Selector,
				Key:      k.Private,
			})
		}
	}
	return keys
}

// outbound is the part of a posting for other systems.
func (s *session) outbound(m *incomingMessage, post *posting) *storage.Outbound {
	o := &storage.Outbound{EightBit: m.spool.eight, RequireTLS: s.mail.requireTLS,
		Recipients: slices.Concat(post.outbound, post.missingRecipients()), Subscribed: post.subscribed,
		EnvelopeID: s.mail.envelopeID, Return: s.mail.ret}
	if post.sender != (path{}) {
		o.Sender = post.sender.String()
	}
	if s.submits() {
		o.Account = s.who.AccountID
	}
	if no, _ := message.FindHeader(m.header,
		"TLS-Required"); strings.EqualFold(strings.TrimSpace(no), "No") {
		// RFC 8689 section 5
		o.TLSNo = !o.RequireTLS
	}
	o.UTF8 = s.mail.utf8 && (!isASCII(string(m.header)) || !isASCII(o.Sender))
	for _, r := range post.outbound {
		o.UTF8 = o.UTF8 || !isASCII(r.Address)
	}
	return o
}

// trail is how the message came, for `trivet trace`.
func (s *session) trail(post *posting) *storage.Trail {
	t := &storage.Trail{ID: s.transaction, Node: s.server.cfg.Node, Via: s.protocol()}
	if s.remote.IsValid() { // what was written here comes from nowhere
		t.Remote = s.remote.String()
	}
	if post.sender != (path{}) {
		t.Sender = post.sender.String()
	}
	if _, address, onward := strings.Cut(post.key, " "); onward {
		t.For = address
		if s.mail.from != (path{}) && s.mail.from != post.sender {
			t.Origin = s.mail.from.String()
		}
	}
	if s.tls != nil {
		t.Via += " " + tls.CipherSuiteName(s.tls.CipherSuite)
	}
	if s.who.Address != "" {
		t.Via += " " + s.who.Address
	}
	return t
}

// asWritten are the recipients whose mail goes to others, as the sender wrote them: that is what a
// trace is asked for.
func (s *session) asWritten() []string {
	var list []string
	for _, r := range s.rcpts {
		address := r.path.String()
		own := len(r.to.Accounts) == 1 && strings.EqualFold(r.to.Accounts[0].Address, address)
		if r.to.Local && !own {
			list = append(list, address)
		}
	}
	return list
}

// submission is what the message counts against; nil: nothing.
func (s *session) submission() *storage.Submission {
	if !s.submits() {
		return nil
	}
	return &storage.Submission{
		Account:    s.who.AccountID,
		Recipients: int64(len(s.rcpts)),
		Limit:      s.server.cfg.Submission,
	}
}
