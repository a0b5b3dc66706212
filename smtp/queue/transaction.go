package queue

import (
	"encoding/base64"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"trivet/internal/base/textutil"
	"trivet/internal/mail/bounce"
	"trivet/storage"
)

// transaction is one attempt to send a message to recipients over a connection.
type transaction struct {
	message    storage.QueueMessage
	recipients []storage.QueueRecipient
	body       *outgoing
	returnPath string // replaces the sender of the message, unless empty
	// fence checks that the lease is still held. It is called just before the end of data, after
	// which the server owns the message.
	fence func() error

	tried   addressSet
	replies []reply // for each recipient
	// maybeAccepted is set if the whole message was sent but no reply came, so it may have been accepted.
	maybeAccepted bool
	// opened is set once the server has answered MAIL and RCPT.
	opened bool
	// converted is set if body was converted to 7-bit.
	converted bool
	// rewritten is set if the route has replaced From, and oneSignature if it takes only one.
	rewritten, oneSignature bool
	sendAs                  string // the route's replacement of the sender, if any
	// extensionRefused is set if the server rejected an extension that it advertised.
	extensionRefused bool
}

// errLeaseLost means that another node may now be sending the message.
var errLeaseLost = errors.New("the lease was lost")

func encode64(s string) string { return base64.StdEncoding.EncodeToString([]byte(s)) }

// send runs the transaction and always sets t.replies. It returns an error if the connection
// failed.
func (c *client) send(t *transaction) error {
	t.replies = make([]reply, len(t.recipients))
	t.opened, t.extensionRefused = false, false
	if refusal := c.refusalFor(t); refusal != nil {
		t.answerAll(*refusal)
		return nil
	}

	c.messages++
	err := c.transact(t)
	if err != nil {
		failed := localReply(421, "4.4.2", "%v", err)
		var session *sessionError
		if errors.As(err, &session) {
			failed = session.reply
		}
		if !failed.temporary() {
			failed = localReply(451, "4.5.0", "unexpected reply: %s", failed)
		}

		t.answerRest(failed)
	}
	return err
}

// refusalFor returns a refusal if the server cannot accept the message at all, and otherwise nil.
func (c *client) refusalFor(t *transaction) *reply {
	m := t.message
	switch {
	case c.ext.size > 0 && t.body.size() > c.ext.size: // RFC 1870 section 6.2
		return refuse(552, "5.3.4", "the message has %d bytes, but %s accepts at most %d", t.body.size(), c.host, c.ext.size)
	case m.RequireTLS && c.assured < assuredName: // RFC 8689 section 4.2.1
		return refuse(550, "5.7.10", "the sender requires authenticated TLS, which %s does not provide", c.host)
	case m.RequireTLS && !c.ext.requireTLS:
		return refuse(550, "5.7.30", "the sender requires REQUIRETLS, which %s does not offer", c.host)
	case t.needsUTF8() && !c.ext.smtpUTF8: // RFC 6531 section 3.2
		return refuse(550, "5.6.7", "the message needs SMTPUTF8, which %s does not offer", c.host)
	}
	return nil
}

// needsUTF8 reports whether the message requires SMTPUTF8. A domain can be converted to ASCII, but
// a local part or an address in the header cannot. Other 8-bit text in the header is passed on, as
// it is for a client that has not asked for SMTPUTF8.
func (t *transaction) needsUTF8() bool {
	if !t.message.UTF8 {
		return false
	}
	if !textutil.IsASCII(asciiDomain(t.message.Sender)) || t.body.hasInternationalAddress() {
		return true
	}

	for _, r := range t.recipients {
		if !textutil.IsASCII(asciiDomain(r.Address)) {
			return true
		}
	}
	return false
}

// answerAll gives every recipient the same reply.
func (t *transaction) answerAll(r reply) {
	for i := range t.replies {
		t.replies[i] = r
	}
}

// answerRest gives a reply to the recipients that the server has not refused. That includes those
// accepted at RCPT, because the transaction has failed afterwards.
func (t *transaction) answerRest(r reply) {
	for i := range t.replies {
		if t.replies[i].code == 0 || t.replies[i].positive() {
			t.replies[i] = r
		}
	}
}

// transact sends MAIL, RCPT and the message data.
func (c *client) transact(t *transaction) error {
	accepted, err := c.envelope(t)
	if err != nil || accepted == 0 {
		return err
	}

	var final reply
	if c.ext.chunking {
		final, err = c.chunks(t)
	} else {
		final, err = c.data(t)
	}
	if err != nil {
		return err
	}

	if c.ext.chunking && (final.code == 500 || final.code == 502) { // BDAT was advertised but is not supported
		t.extensionRefused = true
		final = localReply(451, "4.5.0", "%s advertised CHUNKING but rejected BDAT: %s", c.host, final)
	}

	final.command = bounce.Data
	final.transient = final.isTransient(false)
	for i := range t.replies {
		if t.replies[i].positive() {
			t.replies[i] = final
		}
	}
	return nil
}

// envelope sends MAIL and RCPT and returns how many recipients were accepted;
// with none, the transaction is over. A refusal stands even if the server then hangs up.
func (c *client) envelope(t *transaction) (accepted int, err error) {
	lines := []string{c.mailLine(t)}
	for _, r := range t.recipients {
		lines = append(lines, c.rcptLine(t, r))
	}
	replies, err := c.exchange(lines)
	if len(replies) == 0 {
		return 0, err
	}
	t.opened = !c.broken

	if mail := replies[0]; !mail.positive() {
		t.extensionRefused = mail.code == 501 || mail.code == 504 || mail.code == 555
		mail.command = bounce.Mail
		mail.transient = mail.isTransient(false)
		t.answerAll(mail)
		c.reset()
		return 0, nil
	}

	for i, r := range replies[1:] {
		r.command = bounce.Rcpt
		t.replies[i] = r
		if r.positive() {
			accepted++
		}
	}
	for i, r := range t.replies {
		t.replies[i].transient = r.isTransient(accepted > 0)
	}

	switch {
	case err != nil:
		return 0, err
	case c.broken: // by 421
		t.answerRest(replies[len(replies)-1])
		return 0, nil
	case accepted == 0:
		c.reset()
	}
	return accepted, nil
}

// exchange sends commands, pipelined if possible (RFC 2920), and returns their replies. It returns
// fewer if the connection ends or an unpipelined MAIL is refused.
func (c *client) exchange(lines []string) (replies []reply, _ error) {
	batch := 1
	if c.ext.pipelining {
		batch = len(lines)
	}

	for some := range slices.Chunk(lines, batch) {
		for _, line := range some {
			if err := c.write(line); err != nil {
				return replies, err
			}
		}

		for range some {
			r, err := c.read(c.limits.Command)
			if err != nil {
				return replies, err
			}
			replies = append(replies, r)
			if c.broken {
				return replies, nil
			}
		}
		if !replies[0].positive() {
			break
		}
	}
	return replies, nil
}

func (c *client) mailLine(t *transaction) string {
	m := t.message
	var b strings.Builder
	b.WriteString("MAIL FROM:<" + c.path(t.sender()) + ">")

	if c.ext.size > 0 && !c.plain {
		b.WriteString(" SIZE=" + strconv.FormatInt(t.body.size(), 10))
	}
	if c.ext.eightBit && (m.EightBit && !c.plain || m.UTF8) {
		b.WriteString(" BODY=8BITMIME")
	}
	if m.UTF8 && c.ext.smtpUTF8 {
		b.WriteString(" SMTPUTF8")
	}
	if m.RequireTLS && c.ext.requireTLS {
		b.WriteString(" REQUIRETLS")
	}

	if c.ext.dsn { // RFC 3461 sections 4.3 and 4.4
		switch m.Return {
		case storage.ReturnFull:
			b.WriteString(" RET=FULL")
		case storage.ReturnHeaders:
			b.WriteString(" RET=HDRS")
		}

		if m.EnvelopeID != "" {
			b.WriteString(" ENVID=" + m.EnvelopeID)
		}
	}
	return b.String()
}

func (c *client) rcptLine(t *transaction, r storage.QueueRecipient) string {
	line := "RCPT TO:<" + c.path(r.Address) + ">"
	if !c.ext.dsn || t.reportsAsUsual(r) {
		return line
	}

	if names := notifyNames(r.Notify); names != "" {
		line += " NOTIFY=" + names
	}
	if r.Original != "" {
		line += " ORCPT=" + r.Original
	}
	return line
}

// path formats an address for MAIL or RCPT on this connection.
func (c *client) path(address string) string {
	address = quoted(address)
	if c.ext.smtpUTF8 {
		return address
	}
	return asciiDomain(address)
}

func notifyNames(n storage.Notify) string {
	if n&storage.NotifyNever != 0 {
		return "NEVER"
	}

	var names []string
	for _, k := range []struct {
		bit  storage.Notify
		name string
	}{{storage.NotifySuccess, "SUCCESS"}, {storage.NotifyFailure, "FAILURE"}, {storage.NotifyDelay, "DELAY"}} {
		if n&k.bit != 0 {
			names = append(names, k.name)
		}
	}
	return strings.Join(names, ",")
}

// quoted adds quotes to a local part that needs them. The directory stores it unquoted.
func quoted(address string) string {
	at := max(0, strings.LastIndexByte(address, '@'))
	local := address[:at]
	if !strings.ContainsAny(local, ` ()<>[]:;@\,"`) || local[0] == '"' && local[at-1] == '"' {
		return address
	}
	return `"` + strings.NewReplacer(`\`, `\\`, `"`, `\"`).Replace(local) + `"` + address[at:]
}

// asciiDomain writes the domain of an address in A-labels.
func asciiDomain(address string) string {
	at := strings.LastIndexByte(address, '@')
	if at < 0 || textutil.IsASCII(address[at:]) {
		return address
	}

	domain, err := storage.CanonicalDomain(address[at+1:])
	if err != nil {
		return address
	}
	return address[:at+1] + domain
}

// data sends the message by DATA and returns the last reply.
func (c *client) data(t *transaction) (reply, error) {
	r, err := c.command(c.limits.Command, "DATA")
	if err != nil {
		return r, err
	}

	if r.code != 354 {
		if r.positive() {
			return r, c.fault("DATA", errReplySyntax)
		}
		c.reset()
		return r, nil
	}

	w := &dotWriter{w: c.w, step: c.extendWriteDeadline}
	if err := t.body.writeTo(w); err != nil {
		return r, c.fault("send the message", err)
	}
	if err := c.mayEnd(t); err != nil {
		return r, err
	}
	if err := w.end(); err != nil {
		return r, c.fault("send the message", err)
	}
	return c.finalReply(t)
}

// finalReply reads the reply to the end of data.
func (c *client) finalReply(t *transaction) (reply, error) {
	if err := c.flush(); err != nil {
		t.maybeAccepted = true
		return reply{}, err
	}

	r, err := c.read(c.limits.End)
	if err != nil {
		t.maybeAccepted = true
		return r, err
	}
	if !r.positive() && !r.temporary() && !r.permanent() {
		t.maybeAccepted = true
		return r, c.fault("end of data", errReplySyntax)
	}
	return r, nil
}

// mayEnd checks the lease before the end of data is sent. If it fails, the connection is dropped
// and the server discards the message.
func (c *client) mayEnd(t *transaction) error {
	if t.fence == nil {
		return nil
	}
	if err := t.fence(); err != nil {
		c.broken = true
		return err
	}
	return nil
}

// extendWriteDeadline resets the write deadline for the next block of data.
func (c *client) extendWriteDeadline() error {
	return c.conn.SetWriteDeadline(c.stepDeadline(c.limits.Data))
}

// chunkSize is the size of a BDAT chunk in bytes.
const chunkSize = 1 << 20

// chunks sends the message by BDAT (RFC 3030).
func (c *client) chunks(t *transaction) (reply, error) {
	size := t.body.size()
	for off := int64(0); ; {
		n := min(size-off, chunkSize)
		last := off+n == size
		line := fmt.Sprintf("BDAT %d", n)
		if last {
			line += " LAST"
			if err := c.mayEnd(t); err != nil {
				return reply{}, err
			}
		}

		if err := c.write(line); err != nil {
			return reply{}, err
		}
		if err := t.body.writeRange(&stepWriter{c}, off, n); err != nil {
			return reply{}, c.fault("send the message", err)
		}
		if last {
			return c.finalReply(t)
		}

		r, err := c.read(c.limits.Data)
		if err != nil {
			return r, err
		}
		if !r.positive() {
			c.reset()
			return r, nil
		}

		off += n
	}
}

// stepWriter resets the connection's write deadline before each write.
type stepWriter struct{ c *client }

func (s *stepWriter) Write(p []byte) (int, error) {
	if err := s.c.extendWriteDeadline(); err != nil {
		return 0, err
	}
	return s.c.w.Write(p)
}
