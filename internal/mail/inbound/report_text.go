package inbound

import (
	"slices"
	"strings"

	"trivet/internal/base/lazyregexp"
	"trivet/internal/mail/bounce"
	"trivet/storage/message"
)

// This file reads bounces that have only a text for people.

var (
	mailSystem = lazyregexp.New(`(?i)mailer.?daemon|post.?master|mail delivery`)
	quotedLine = lazyregexp.New(`(?m)^> .*`)
	// The patterns for subjects are anchored or specific, because the original subject may follow.
	answerSubject = lazyregexp.New(`(?i)^(auto(mati\w+)?[ -]?(:|repl|respon|antwort)|out of (the )?office|fwd?:)`)
	delaySubject  = lazyregexp.New(`(?i)^(warning|delayed|(delivery|message) delay)|notification\W+(delay|warning|success|relay)`)
	notFailed     = lazyregexp.New(`(?i)warning( message)? only|only a (warning|temporary)|not yet been delivered|` +
		`(is|has been) (delayed|postponed)|will (keep|continue) (to )?((re)?try|be made)|will (be retried|retry)|not need to resend|` +
		`(was|been) successfully (delivered|relayed)|out of (the )?office`)
	failed = lazyregexp.New(`(?i)undeliver|(could ?n.t|can ?not|was not) (be )?deliver|failed recipient|(unable|failed) to deliver|` +
		`delivery (has )?fail|unzustellbar|nicht zugestellt`)
	diagnostic = lazyregexp.New(`(?i)\b5\d\d[ :-]+#?5\.\d\.\d|user unknown|no such user`)
)

// isBounce reports whether a message from the null sender, or to a return path, reports a permanent
// failure. Automatic replies and warnings of a delay come with the same envelope, and a reply may repeat
// any words of the message.
func isBounce(header []byte, text string) bool {
	subject := message.DecodeHeader(field(header, "Subject"))
	text = strings.Join(strings.Fields(quotedLine.ReplaceAllString(text, "")), " ")
	switch {
	case field(header, "X-Failed-Recipients") != "":
		return true
	case answerSubject.MatchString(subject), delaySubject.MatchString(subject), notFailed.MatchString(text):
		return false
	}
	return mailSystem.MatchString(field(header, "From")) || diagnostic.MatchString(text) ||
		!replySubject.MatchString(subject) && failed.MatchString(text)
}

var (
	originalStart = lazyregexp.New(`(?im)^(received|return-path|dkim-signature): |` +
		`^\W*--.*(original|copy of|header|returned|unsent).*$`)
	quotedID = lazyregexp.New(`(?i)message-id:\s*` + localID.String())
)

// cutOriginal splits a bounce's text where it begins to quote the failed message.
func cutOriginal(text string) (own, quoted string) {
	if at := originalStart.FindStringIndex(text); at != nil {
		return text[:at[0]], text[at[0]:]
	}
	return text, ""
}

func quotedTraces(text string) (ids []string) {
	for _, match := range quotedID.FindAllStringSubmatch(text, maxTraces) {
		ids = append(ids, match[1])
	}
	return ids
}

var (
	quotedField = lazyregexp.New(`(?im)^[ \t>]*(from|to|cc|reply-to|subject|message-id):.*$`)
	smtpReply   = lazyregexp.New(`(?:^|[\s(\[])([45][0-7]\d[ :-].*(\n.*\S.*)*)`) // to the end of its paragraph
	anyAddress  = lazyregexp.New(`\w[\w.+='-]*@[\w-]+(\.[\w-]+)+`)
)

// textFailures returns a failure for each address that a bounce names, or one without an address. It
// judges only a single address, because a text does not show which reply belongs to which.
func textFailures(header []byte, text, sender string) (all []Failure) {
	text = quotedField.ReplaceAllString(text, "")
	reply := oneLine(text)
	if match := smtpReply.FindStringSubmatch(text); match != nil {
		reply = oneLine(match[1])
	}
	for _, address := range namedAddresses(field(header, "X-Failed-Recipients") + "\n" + text) {
		if address != sender {
			all = append(all, Failure{Address: address, Reply: reply})
		}
	}
	switch len(all) {
	case 0:
		return []Failure{{Reply: reply}}
	case 1:
		all[0].Verdict = bounce.Judge(refusedCommand(text), reply, sender)
	}
	return all
}

// namedAddresses returns the addresses in a text, without those of mail systems.
func namedAddresses(text string) (list []string) {
	for _, address := range anyAddress.FindAllString(strings.ToLower(text), maxFailures) {
		if !mailSystem.MatchString(address) && bounce.TraceOf(address) == "" && !slices.Contains(list, address) {
			list = append(list, address)
		}
	}
	return list
}

func namesAnother(text, address string) bool {
	return slices.ContainsFunc(namedAddresses(text), func(named string) bool { return named != address })
}

var (
	afterMail = lazyregexp.New(`(?i)(after|to|our|>>>)\s+(pipelined\s+)?MAIL\s+FROM|sender\s+was\s+rejected`)
	afterData = lazyregexp.New(`(?i)(end\s+of|after|to|final)\s+DATA\b|after\s+I\s+sent\s+the\s+message|` +
		`>>> DATA|\[BODY\]`)
	afterRcpt = lazyregexp.New(`(?i)(after|to|our|>>>)\s+(pipelined\s+)?RCPT|\[RCPT_TO\]`)
	// With pipelining, Sendmail's transcript shows the reply to RCPT after DATA, and then that to DATA.
	noRecipient = lazyregexp.New(`(?i)<<< (503|554) .*(RCPT|recipient)`)
)

// refusedCommand returns the command that a bounce's text names as refused, or "".
func refusedCommand(text string) bounce.Command {
	switch {
	case afterMail.MatchString(text):
		return bounce.Mail
	case noRecipient.MatchString(text):
		return bounce.Rcpt
	case afterData.MatchString(text):
		return bounce.Data
	case afterRcpt.MatchString(text):
		return bounce.Rcpt
	}
	return ""
}
