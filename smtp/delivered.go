package smtp

import (
	"context"
	"crypto/sha256"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"trivet/storage/message"
)

// Forward sends on a message that an account has received, as one of its rules would: under its
// author's name and signatures, and a rewritten reverse path. It counts and repeats like a post.
func (s *Server) Forward(ctx context.Context, p Post) error {
	session, err := s.postSession(p)
	if err != nil {
		return err
	}
	return asPostError(session.post(ctx, p.Message, session.expander().resend))
}

func (s expander) resend(m *incomingMessage) *reply {
	if m.comesBack(s.who.Address) {
		return errLoop
	}
	s.mail.from = returnPath(m.header)
	var header []byte
	for f := range message.Fields(m.header) {
		if !f.Is("Return-Path") {
			header = append(header, f.Raw...)
		}
	}
	m.header = header
	if err := m.scan(); err != nil {
		return s.temporary(err)
	}
	var all []posting
	for i, to := range s.rcpts {
		suffix := strings.Repeat("+", i)
		posts, r := s.sentOnTo(s.server.ctx, m, s.who.AccountID, to.path.String(), suffix)
		if r != nil {
			return r
		}
		if len(posts) == 0 {
			return answer(550, 5, 7, 1, "That is the account itself, or a group that refuses it")
		}
		all = append(all, posts...)
	}
	return s.deliverAll(m, all)
}

// returnPath is the reverse path of a delivered message; empty if it has none.
func returnPath(header []byte) path {
	value, _ := message.FindHeader(header, "Return-Path")
	if from, _, ok := parsePath(strings.TrimSpace(value)); ok {
		return from
	}
	return path{}
}

// disowned matches results by which the sender's domain denies a message.
var disowned = regexp.MustCompile(`\b(spf=(soft)?|dmarc=)fail\b`)

const rejection = `From: <%[1]s>
To: <%[2]s>
Subject: Your message was rejected
Message-ID: <%[3]s@%[4]s>
Auto-Submitted: auto-replied
MIME-Version: 1.0
Content-Type: multipart/report; report-type=delivery-status; boundary=%[3]s

--%[3]s
Content-Type: text/plain; charset=utf-8
Content-Transfer-Encoding: 8bit

Your message to %[1]s was rejected: %.200[5]s

--%[3]s
Content-Type: message/delivery-status

Reporting-MTA: dns; %[4]s

Final-Recipient: rfc822; %[1]s
Action: failed
Status: 5.7.1

--%[3]s
Content-Type: text/rfc822-headers

%[6]s
--%[3]s--
`

// Reject posts a report (RFC 3464) that p.Sender has refused a delivered message, whose header
// gives the rest of p. Like an automatic reply, none goes to a list, a robot or a forged sender.
func (s *Server) Reject(ctx context.Context, p Post, header []byte, reason string) error {
	to := returnPath(header)
	if to == (path{}) || isRobot(to.local) || readOriginalHeader(header).automatic ||
		slices.ContainsFunc(message.AllHeaders(header, "Authentication-Results"),
			disowned.MatchString) {
		return &PostError{Text: "The message is automatic, or its sender is forged"}
	}
	var quoted []byte
	for f := range message.Fields(header) {
		if isOneOf(f, onlyOnce[:]) != "" {
			quoted = append(quoted, f.Raw...)
		}
	}
	id := fmt.Sprintf("%.16x", derived(sha256.Sum256(header), "reject "+p.Sender))
	p.To, p.NullSender = []string{to.String()}, true
	p.Message = strings.NewReader(fmt.Sprintf(strings.ReplaceAll(rejection, "\n", "\r\n"),
		p.Sender, p.To[0], id, s.cfg.Hostname, strings.Join(strings.Fields(reason), " "), quoted))
	return s.Post(ctx, p)
}
