package smtp

import (
	"bytes"
	"cmp"
	"context"
	"io"
	"log/slog"
	"strings"
	"time"

	"trivet/internal/mail/submit"
	"trivet/spf/dmarc"
	"trivet/storage/message"
)

// data checks DATA (RFC 5321 section 4.1.1.4).
func (c *connection) data(arg []byte) ([]byte, *reply) {
	switch {
	case len(arg) > 0:
		return nil, errDataArgument
	case !c.s.inTransaction():
		return nil, errNoMail
	case len(c.s.transaction.Recipients()) == 0:
		return nil, errNoRecipients // RFC 5321 section 3.3
	}
	c.body = newBody(c)
	return dataCommand, nil
}

// lines copies octets of a message to p, without the dots of RFC 5321 section 4.5.2, until p is
// full, the input is used up or CRLF.CRLF has come.
func (b *body) lines(p []byte) (n int) {
	for n < len(p) {
		in := b.connection.input()
		if b.fresh && len(in) > 0 && in[0] == '.' {
			switch {
			case bytes.HasPrefix(in, endOfData):
				b.connection.skip(len(endOfData))
				b.checker.End()
				b.err = io.EOF
				return n
			case bytes.HasPrefix(endOfData, in):
				in = nil // more must come before it is known
			default:
				b.connection.skip(1)
				in = in[1:]
			}
		}
		if b.loose && len(in) > 0 && in[0] == '.' {
			// never the end, but a program that writes LF doubles dots, too
			if len(in) == 1 {
				in = nil
			} else if in[1] == '.' {
				b.connection.skip(1)
				in = in[1:]
			}
		}
		if len(in) == 0 {
			if n > 0 || !b.fill() {
				return n
			}
			continue
		}
		m := copy(p[n:], firstLine(in))
		b.fresh = b.checker.CheckLine(p[n : n+m])
		b.loose = b.connection.s.submits() && !b.fresh && p[n+m-1] == '\n'
		b.connection.skip(m)
		n += m
	}
	return n
}

// firstLine is the first line of s with its LF, or s if there is no LF.
func firstLine(s []byte) []byte {
	if i := bytes.IndexByte(s, '\n'); i >= 0 {
		return s[:i+1]
	}
	return s
}

// Data receives and delivers the message whose DATA or BDAT the connection let through. The reader
// of go-smtp is left alone: see [connection].
func (s *session) Data(io.Reader) error {
	b := s.connection.body
	b.opened = true
	r := s.receive(b)
	if r.Code != 250 {
		b.checker.Refuse(r)
		b.drain()
	}
	s.report(r, b)
	return r
}

// receive reads, checks and stores a message. The reply is positive only if the message arrived
// complete and is stored for every recipient.
func (s *session) receive(b *body) *reply {
	ctx, t := s.server.ctx, s.transaction
	content, evidence := io.Reader(b), (*Evidence)(nil)
	if !s.submits() && s.server.cfg.Verification != nil {
		evidence = NewEvidence()
		content = io.TeeReader(b, evidence)
	}
	m, err := t.Read(ctx, content, &b.checker)
	if err != nil {
		return s.replyTo(cmp.Or(b.failure(), err))
	}
	defer m.Close()
	if evidence != nil {
		var refusal *reply
		if b.found, refusal = s.verifySender(m, evidence); refusal != nil {
			return refusal
		}
	}
	if err := t.Route(ctx, m); err != nil {
		return s.replyTo(err)
	}
	if r := s.filterSpam(m, b.found); r != nil {
		return r
	}
	if err := t.Deliver(ctx, m); err != nil {
		return s.replyTo(err)
	}
	s.server.passReport(m)
	return answer(250, 2, 0, 0, "Ok: id="+t.ID())
}

// passReport hands a DMARC or TLS report to Config.Report if its sender is authentic (RFC 7489
// section 7.2.1.1).
func (s *Server) passReport(m *submit.Message) {
	if a := m.Authentication; s.cfg.Report == nil || a == nil || a.DMARC.Result != dmarc.Pass {
		return
	}
	subject, _ := message.FindHeader(m.Header(), "Subject")
	if _, isReport := cutFold([]byte(strings.TrimSpace(subject)), "Report Domain:"); !isReport {
		return
	}
	ctx, cancel := context.WithTimeout(s.ctx, cmp.Or(s.cfg.Limits.DeliverTime, time.Hour))
	defer cancel()
	s.cfg.Report(ctx, m.Reader())
}

// report logs what became of a message, in one line and without its content.
func (s *session) report(r *reply, b *body) {
	recipients := s.transaction.Recipients()
	text, level := "message refused", slog.LevelWarn
	for _, to := range recipients {
		s.tell(r, to)
	}
	if r.Code == 250 {
		text, level = "message accepted", slog.LevelInfo
	}
	took := time.Since(b.started)
	attrs := []slog.Attr{slog.String("id", s.transaction.ID()),
		slog.String("sender", s.sender.Path.String()), slog.Int("recipients", len(recipients)),
		slog.Int64("size", b.checker.Size()), slog.String("remote", s.remote.String()),
		slog.Int("code", r.Code), slog.String("reply", r.Message), slog.Duration("took", took)}
	if b.found != nil {
		attrs = append(attrs, slog.String("spf", string(b.found.SPF.Result)),
			slog.String("dmarc", string(b.found.DMARC.Result)),
			slog.String("author", b.found.DMARC.Domain))
	}
	s.server.log.LogAttrs(s.server.ctx, level, text, attrs...)
	s.server.cfg.Metrics.Message(r.Code, b.checker.Size(), took)
}
