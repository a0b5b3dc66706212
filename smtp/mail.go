package smtp

import (
	"strconv"
	"strings"

	gosmtp "github.com/emersion/go-smtp"

	"trivet/internal/mail/envelope"
	"trivet/internal/mail/submit"
	"trivet/storage"
)

// mail parses MAIL into the session's sender, and passes only the path to go-smtp.
func (c *connection) mail(arg []byte) ([]byte, *reply) {
	if c.session.inTransaction() {
		return nil, errNested // RFC 5321 section 4.1.4
	}
	if c.session.isSubmission() && c.session.identity.AccountID == 0 && !c.session.logInDevice() {
		return nil, c.session.needLogin() // RFC 6409 section 4.3
	}

	from, params, refusal := parseMail(arg)
	if refusal != nil {
		return nil, refusal
	}

	from = c.session.qualify(from)
	sender := submit.Sender{Path: from, UTF8: from.International}
	if refusal := c.mailParameters(&sender, params); refusal != nil {
		return nil, refusal
	}

	c.session.sender = sender
	return []byte("MAIL FROM:<" + from.String() + ">\r\n"), nil
}

// parseMail splits the argument of MAIL into the reverse path and the parameters.
func parseMail(arg []byte) (from envelope.Path, params string, refusal *reply) {
	rest, ok := cutFold(arg, "FROM:")
	if !ok {
		return envelope.Path{}, "", errMailSyntax
	}

	from, params, ok = parsePath(string(rest))
	if !ok || len(from.Local) > envelope.MaxLocalPart {
		return envelope.Path{}, "", errSender
	}
	return from, params, nil
}

// mailParameters parses the parameters of MAIL into m. BODY=BINARYMIME is not offered, and only
// users may give the parameters that concern relaying.
func (c *connection) mailParameters(sender *submit.Sender, s string) *reply {
	seen := ""
	for field := range strings.FieldsSeq(s) {
		name, value, _ := strings.Cut(field, "=")
		name = strings.ToUpper(name)
		if strings.Contains(seen, " "+name+" ") {
			return errParamValue
		}

		seen += " " + name + " "
		if refusal := c.mailParameter(sender, name, value); refusal != nil {
			return refusal
		}
	}

	if s != "" && s[0] != ' ' {
		return errMailSyntax
	}
	return nil
}

func (c *connection) mailParameter(sender *submit.Sender, name, value string) *reply {
	switch name {
	case "SIZE": // RFC 1870
		return declareSize(sender, value, c.limits)
	case "BODY": // RFC 6152; the bytes are stored unchanged in either case
		switch strings.ToUpper(value) {
		case "7BIT", "8BITMIME":
			return nil
		case "BINARYMIME":
			return errParameter
		}
		return errParamValue
	case "AUTH": // RFC 4954 section 5; ignored, because only a login identifies the sender
		if _, ok := decodeXtext(value); !ok || value == "" {
			return errParamValue
		}
		return nil
	case "SMTPUTF8":
		sender.UTF8 = true
		if value != "" {
			return errParamValue
		}
		return nil
	}

	if c.session.isSubmission() {
		return c.submissionParameter(sender, name, value)
	}
	return errParameter
}

// submissionParameter parses a MAIL parameter that only users may give.
func (c *connection) submissionParameter(sender *submit.Sender, name, value string) *reply {
	switch name {
	case "RET":
		switch strings.ToUpper(value) {
		case "FULL":
			sender.Return = storage.ReturnFull
		case "HDRS":
			sender.Return = storage.ReturnHeaders
		default:
			return errParamValue
		}
		return nil
	case "ENVID":
		id, ok := decodeXtext(value)
		if !ok || value == "" || len(value) > storage.MaxEnvelopeID || !isPrintable(id) {
			return errParamValue
		}
		sender.EnvelopeID = value
		return nil
	case "REQUIRETLS":
		if c.session.tls == nil || value != "" {
			return errParamValue
		}
		sender.RequireTLS = true
		return nil
	}
	return errParameter
}

// decodeXtext decodes xtext (RFC 3461 section 4).
func decodeXtext(s string) (string, bool) {
	var b strings.Builder
	for i := 0; i < len(s); i++ {
		c := s[i]
		switch {
		case c == '+':
			if i+2 >= len(s) {
				return "", false
			}

			n, err := strconv.ParseUint(s[i+1:i+3], 16, 8)
			if err != nil || strings.ToUpper(s[i+1:i+3]) != s[i+1:i+3] {
				return "", false
			}

			b.WriteByte(byte(n))
			i += 2
		case c < '!' || c > '~' || c == '=':
			return "", false
		default:
			b.WriteByte(c)
		}
	}
	return b.String(), true
}

func isPrintable(s string) bool {
	return !strings.ContainsFunc(s, func(c rune) bool { return c < ' ' || c == 0x7f })
}

// declareSize parses the value of SIZE, which has up to 20 digits (RFC 1870 section 5).
func declareSize(sender *submit.Sender, value string, limits *Limits) *reply {
	if value == "" || len(value) > 20 || strings.Trim(value, "0123456789") != "" {
		return errParamValue
	}

	n, err := strconv.ParseInt(value, 10, 64)
	if err != nil || limits.MaxMessageBytes > 0 && n > limits.MaxMessageBytes {
		return errTooLarge
	}

	sender.Size = n
	return nil
}

// Mail begins a transaction for the MAIL command that the connection has parsed.
func (s *session) Mail(string, *gosmtp.MailOptions) error {
	ctx := s.server.ctx
	submitter := s.server.submitter
	if err := submitter.Ready(ctx); err != nil {
		return s.replyTo(err)
	}

	t, err := submitter.Begin(ctx, s.id+"-"+strconv.Itoa(s.messages+1), s.source(), s.sender)
	if err != nil {
		refusal := s.replyTo(err)
		s.reportRefusal(refusal, submit.Recipient{}, nil)
		return refusal
	}

	s.transaction = t
	s.messages++
	s.recipients = 0
	if s.gateways != nil {
		s.refusals = 0 // each message has its own client
	}
	s.connection.replaceReply(replySenderOK)
	return nil
}
