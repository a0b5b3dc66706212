package mail

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"trivet/internal/mail/submit"
	"trivet/storage"
)

// MaxHold is the longest time for which [User.Send] delays a message.
const MaxHold = 366 * 24 * time.Hour

// Envelope holds the sender and the recipients of a message. It is stored as JSON.
type Envelope struct {
	From EnvelopeAddress   `json:"mailFrom"`
	To   []EnvelopeAddress `json:"rcptTo"`
}

// EnvelopeAddress is an address with its SMTP parameters, whose values have no xtext encoding.
type EnvelopeAddress struct {
	Address    string             `json:"email"`
	Parameters map[string]*string `json:"parameters"`
}

// ParameterError names an SMTP parameter that is unsupported or has an invalid value.
type ParameterError struct{ Name string }

func (e *ParameterError) Error() string {
	return fmt.Sprintf("the parameter %.50q is unsupported, repeated or has an invalid value", e.Name)
}

// each passes the parameters to accept, with their names in upper case.
func (a EnvelopeAddress) each(accept func(name, value string) bool) error {
	seen := map[string]bool{}
	for written, value := range a.Parameters {
		if value == nil {
			value = new("")
		}
		name := strings.ToUpper(written)
		if seen[name] || len(*value) > storage.MaxOriginal || !accept(name, *value) ||
			strings.ContainsFunc(*value, func(c rune) bool { return c < ' ' || c > '~' }) {
			return &ParameterError{written}
		}
		seen[name] = true
	}
	return nil
}

var xtext = strings.NewReplacer("+", "+2B", "=", "+3D", " ", "+20")

// addTo puts the envelope into a request, whose Sender stays for a null sender. It returns the time
// that FUTURERELEASE (RFC 4865) asks for, or the zero time.
func (e Envelope) addTo(r *submit.Request, now time.Time) (release time.Time, _ error) {
	if r.NullSender = e.From.Address == ""; !r.NullSender {
		r.Sender = e.From.Address
	}
	r.ToOptions = map[string]submit.Recipient{}
	for _, to := range e.To {
		var options submit.Recipient
		if err := to.each(func(name, value string) bool { return setRecipientOption(&options, name, value) }); err != nil {
			return release, err
		}
		if _, repeated := r.ToOptions[to.Address]; !repeated {
			r.To, r.ToOptions[to.Address] = append(r.To, to.Address), options
		}
	}
	err := e.From.each(func(name, value string) bool {
		if name != "HOLDFOR" && name != "HOLDUNTIL" {
			return setSenderOption(&r.SenderOptions, name, value)
		}
		first := release.IsZero()
		release = releaseTime(name, value, now)
		return first && !release.IsZero() && release.Sub(now) <= MaxHold
	})
	return release, err
}

// SendAt returns the time at which a message leaves if it is submitted now with a valid envelope.
func (e Envelope) SendAt(now time.Time) time.Time {
	if release, _ := e.addTo(&submit.Request{}, now); release.After(now) {
		return release
	}
	return now
}

// releaseTime returns the zero time for an invalid value.
func releaseTime(name, value string, now time.Time) (t time.Time) {
	if name == "HOLDUNTIL" {
		t, _ = time.Parse(time.RFC3339, value)
	} else if seconds, err := strconv.ParseUint(value, 10, 32); err == nil {
		t = now.Add(time.Duration(seconds) * time.Second)
	}
	return t
}

func setSenderOption(o *submit.Sender, name, value string) (ok bool) {
	word := strings.ToUpper(value)
	switch name {
	case "RET":
		o.Return, ok = map[string]storage.ReturnKind{"FULL": storage.ReturnFull, "HDRS": storage.ReturnHeaders}[word]
	case "ENVID":
		o.EnvelopeID = xtext.Replace(value)
		ok = value != "" && len(o.EnvelopeID) <= storage.MaxEnvelopeID
	case "REQUIRETLS":
		o.RequireTLS, ok = true, value == ""
	case "SIZE": // this and the following are measured, whatever the client declares
		_, err := strconv.ParseUint(value, 10, 64)
		ok = err == nil
	case "BODY":
		ok = word == "7BIT" || word == "8BITMIME"
	case "SMTPUTF8":
		ok = value == ""
	}
	return ok
}

func setRecipientOption(o *submit.Recipient, name, value string) (ok bool) {
	switch name {
	case "NOTIFY":
		o.Notify, ok = submit.ParseNotify(value)
	case "ORCPT":
		kind, address, _ := strings.Cut(strings.ToLower(value), ";")
		o.Original = xtext.Replace(value)
		ok = slices.Contains([]string{"rfc822", "utf-8"}, kind) && address != "" && len(o.Original) <= storage.MaxOriginal
	}
	return ok
}
