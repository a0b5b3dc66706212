// Package bounce decides what a refusal says about its recipient's address, and makes the return paths
// by which a bounce finds its message. It is pure.
package bounce

import (
	"strings"

	"trivet/internal/base/lazyregexp"
)

// Verdict says whether a refused address exists. Its values are part of log commands.
type Verdict uint8

// The verdicts.
const (
	Unrelated Verdict = iota // the refusal is about something else, or is not understood
	Doubtful                 // the address may be dead
	Dead                     // the recipient is refused as unknown
)

// Command is the SMTP command that was refused, or empty if that is not known.
type Command string

// The commands. Data includes BDAT and the end of the message.
const (
	Mail Command = "MAIL"
	Rcpt Command = "RCPT"
	Data Command = "DATA"
)

func anyOf(patterns ...string) *lazyregexp.Regexp {
	return lazyregexp.New(strings.Join(patterns, "|"))
}

const (
	address   = `[<(\["]*[^\s<>()\[\]",:;]*@[^\s<>()\[\]",:;]*[>)\]".,:;]*` // with its punctuation
	addressee = `(user|recipient|mailbox|account|address(ee)?)s?`
	paused    = `disabled|inactive|suspended|deactivated`
)

// These match a reply in lower case. All but the first expect it without names.
var (
	names  = anyOf(address, `https?://\S+`, `[\w.-]+\.[a-z]{2,12}\b`, `\d+(\.\d+){3}`)
	status = anyOf(`(?:^|[^\d.])([45]\.\d\.\d{1,3})\b`)

	aboutSender = anyOf(`sender`, `absender`, `exp.diteur`, `remitente`, `originator`, `mail from`, `from.? address`,
		`(return|reverse).path`, `envelope.from`, `send ?as`, `not verified`, `your (e-?mail )?(address|account|domain)`,
		`\b5\.1\.[78]\b`)
	aboutOther = anyOf(`^4\d\d\b`, `\brate\b`, `too (many|high|fast|large|big)`, `limit`, `later`, `tempora`, `quota`,
		`\bfull\b`, `storage`, `spam`, `policy`, `block`, `(black|gr[ae]y).?list`, `reputation`, `virus`, `content`,
		`\b(spf|dkim|dmarc|rbl|helo|ptr|ip)\b`, `auth`, `relay(ing)? (access|denied|not)`, `to relay`, `loop`,
		`not (allowed|permitted)`, `permission`, `denied`, `prohibit`, `abuse`, `preference`, `opt.{0,3}out`,
		`password`, `\blog.?in\b`, `throttl`, `exceed`, `filter`, `tls\b`, `header`)
	// Microsoft 365 gives this reply for addresses that its directory lacks.
	notInDirectory = anyOf(`\b5\.4\.1\b.*recipient address rejected: access denied`)
	unknown        = anyOf(`(no such|unknown|invalid|non-?existent|not a valid) (local |e-?mail )?`+addressee,
		addressee+` ?(is |was )?(unknown|not ?found|not known|not listed|does ?n.t exist|not exist)`,
		`tried to reach does not exist`, `user doesn't have an? .*account`, `no mailbox`)
	// ambiguous matches words that may be about the sender, or about an account that can return.
	ambiguous   = anyOf(`invalid (e-?mail )?(address|account)`, paused)
	unavailable = anyOf(addressee+`.{0,40}(unavailable|no longer|`+paused+`)`,
		`unroute?able`, `(host|domain)( name)? (unknown|not found)`, `^55[16] `)
)

// byStatus holds the most that a status code (RFC 3463) says by itself, and with the words of unknown.
// Other codes are about something else. A domain may be missing by a passing mistake in its DNS.
var byStatus = map[string]struct{ alone, withWords Verdict }{
	"":       {Unrelated, Dead},
	"5.0.0":  {Unrelated, Dead},
	"5.1.0":  {Unrelated, Dead},
	"5.1.1":  {Dead, Dead},
	"5.1.2":  {Doubtful, Doubtful},
	"5.1.3":  {Doubtful, Doubtful},
	"5.1.6":  {Doubtful, Dead},
	"5.1.10": {Doubtful, Dead},
	"5.2.0":  {Unrelated, Doubtful},
	"5.2.1":  {Unrelated, Doubtful},
	"5.3.0":  {Unrelated, Doubtful},
	"5.4.4":  {Doubtful, Doubtful},
	"5.5.0":  {Unrelated, Dead},
	"5.7.1":  {Unrelated, Doubtful},
}

// Judge returns the verdict on a permanent refusal of a message from sender, which may be empty.
func Judge(command Command, reply, sender string) Verdict {
	words := withoutNames(reply)
	switch {
	case BlamesSender(command, reply, sender):
		return Unrelated
	case notInDirectory.MatchString(words):
		return Dead
	case aboutOther.MatchString(words):
		return Unrelated
	case ambiguous.MatchString(words):
		return min(judgeWords(words), Doubtful)
	case command == Data, command == "" && !strings.Contains(words, "5.1.1"):
		// After accepting a recipient, some filters refuse its message with "user unknown".
		return min(judgeWords(words), Doubtful)
	}
	return judgeWords(words)
}

func judgeWords(words string) Verdict {
	code := ""
	for _, match := range status.FindAllStringSubmatch(words, -1) {
		code = match[1] // a relay puts its own code before that of the recipient's server
	}
	verdicts, aboutAddress := byStatus[code]
	switch {
	case unknown.MatchString(words):
		return verdicts.withWords
	case aboutAddress && unavailable.MatchString(words):
		return Doubtful
	}
	return verdicts.alone
}

// BlamesSender reports whether a refusal is about the envelope sender. Many servers tell that only in
// their reply to RCPT.
func BlamesSender(command Command, reply, sender string) bool {
	for _, name := range names.FindAllString(strings.ToLower(reply), -1) {
		name = strings.Trim(name, `<>()[]"'.,:;`)
		if strings.EqualFold(name, sender) || TraceOf(name) != "" {
			return true
		}
	}
	return command == Mail || aboutSender.MatchString(withoutNames(reply))
}

// withoutNames returns the words of a reply without addresses, hosts and links, which can spell anything.
func withoutNames(reply string) string {
	return strings.Join(strings.Fields(names.ReplaceAllString(strings.ToLower(reply), " ")), " ")
}
