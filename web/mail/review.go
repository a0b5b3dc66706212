package mail

import (
	"context"
	"errors"
	"net/http"
	"regexp"
	"slices"
	"strings"
	"time"

	"trivet/format/recipient"
	"trivet/web"
)

// objection is why a message is not sent, and at which field of the form that is said.
type objection struct {
	field, text string
	reminder    string // its name, if sending again overrules it
}

// review returns when a message is to be sent, which is its date too, or what speaks against it.
func (m *composer) review(r *http.Request, v *web.Visit, d *draft) (time.Time, objection) {
	due := m.now().Add(UndoTime)
	if d.Gone { // it would go out twice, or without the files that its form shows
		return due, objection{text: v.T("mail.did-apart")}
	}
	if do, name, _ := strings.Cut(r.PostFormValue("do"), ":"); do == "later" {
		at, err := m.chosenTime(r, v, name)
		if err != nil {
			return due, objection{text: v.T("mail.problem-time")}
		}
		due, d.Date = at, at
	}
	attended := r.PostForm.Has("reminded") && !r.PostForm.Has("queued")
	if o := m.refuse(r.Context(), v, d); o.text != "" || !attended {
		return due, o
	}
	return due, remind(v, d, r.PostFormValue("reminded"))
}

// refuse says what keeps a message from being sent.
func (m *composer) refuse(ctx context.Context, v *web.Visit, d *draft) objection {
	to, err := d.envelope()
	switch {
	case err != nil:
		return objection{field: d.fieldOf(""), text: v.T("mail.problem-address", err.Error())}
	case len(to) == 0:
		return objection{field: "to", text: v.T("mail.problem-nobody")}
	case len(to) > MaxRecipients:
		return objection{field: "to", text: v.T("mail.problem-many", MaxRecipients)}
	}
	account, err := m.principal(ctx, v.Account, d.From.Address)
	if err == nil {
		err = m.sender.Check(Letter{Account: account, From: d.From.Address, To: to})
	}
	if err == nil {
		return objection{}
	}
	o := objection{text: refusalText(v, err)}
	if refused, is := errors.AsType[*Refused](err); is {
		o.field = d.fieldOf(refused.Recipient)
	}
	return o
}

func refusalText(v *web.Visit, err error) string {
	if refused, is := errors.AsType[*Refused](err); is && refusals[refused.Status] != "" {
		return v.T(refusals[refused.Status], refused.Recipient)
	}
	return err.Error()
}

// fieldOf is the first field that cannot be read or has an address; empty: there is none.
func (d *draft) fieldOf(address string) string {
	for _, f := range [][2]string{{"to", d.To}, {"cc", d.Cc}, {"bcc", d.Bcc}} {
		list, err := recipient.Parse(f[1])
		if err != nil {
			return f[0]
		}
		for _, a := range list {
			if a.Address == address {
				return f[0]
			}
		}
	}
	return ""
}

// remind finds what its author has probably forgotten, and was not reminded of yet.
func remind(v *web.Visit, d *draft, given string) objection {
	switch {
	case d.Subject == "" && !strings.Contains(given, "subject"):
		return objection{"subject", v.T("mail.remind-subject"), " subject"}
	case len(d.Files) == 0 && !strings.Contains(given, "file") && mentionsFile(d.Text):
		return objection{"file", v.T("mail.remind-file"), " file"}
	}
	return objection{}
}

// fileWords announce an attachment. People write in other languages than that of their pages.
var fileWords = regexp.MustCompile(`(?i)\b(?:attach(?:ed|ing|ments?)\b|enclosed|anbei|anhang|` +
	`anhänge\b|angehängt|beigefügt|ci-joint|pièces? jointe|adjunt)|مرفق`)

// mentionsFile looks at the author's own words: not at quotes, a signature or what is forwarded.
func mentionsFile(text string) bool {
	for line := range strings.Lines(text) {
		switch {
		case strings.TrimSpace(line) == "--" || strings.HasPrefix(line, "---------- "):
			return false
		case !strings.HasPrefix(line, ">") && fileWords.MatchString(line):
			return true
		}
	}
	return false
}

// envelope are all who get a message, each once.
func (d *draft) envelope() ([]string, error) {
	var to []string
	for _, field := range []string{d.To, d.Cc, d.Bcc} {
		list, err := recipient.Parse(field)
		if wrong, is := errors.AsType[*recipient.Error](err); is {
			return nil, errors.New(oneLine(wrong.Text))
		}
		for _, a := range list {
			if !slices.Contains(to, a.Address) {
				to = append(to, a.Address)
			}
		}
	}
	return to, nil
}
