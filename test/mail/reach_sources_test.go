package mail

import (
	"fmt"
	"net/url"
	"slices"
	"strings"

	"trivet/internal/testkit/need"
	"trivet/test/internal/harness"
)

// ownLetter returns the letter from one of the node's own sources, or nil.
func (c *reachCase) ownLetter(source senderProof) *reachLetter {
	if i := slices.IndexFunc(c.letters, func(l *reachLetter) bool { return l.proof == source }); i >= 0 {
		return c.letters[i]
	}
	return nil
}

// sendOwnLetters lets the node write the letters of at most 50 cases, which is a site's limit of forms.
func (w *reachWorld) sendOwnLetters(cases []*reachCase) {
	var config string
	var alerted []string
	for _, c := range cases {
		if l := c.ownLetter(byForm); l != nil {
			config += fmt.Sprintf("[[form]]\npath = '/%s'\nsubject = %[1]q\nmail = %q\ntable = 'letters'\n", l.name, l.to[0])
		}
		if l := c.ownLetter(byAlert); l != nil {
			alerted = append(alerted, l.to[0])
		}
	}

	harness.SiteDeploy(w.Node, harness.SiteFiles{"site.toml": config, "public/index.html": "Hello."})
	w.each(cases, w.submitForm)
	w.each(cases, w.runSendmail)
	for _, c := range cases { // concurrent changes would only make each other start again
		w.each([]*reachCase{c}, w.invite)
	}

	const maxReceivers = 10
	for some := range slices.Chunk(alerted, maxReceivers) {
		w.ask("alert.set", stepInput{"mail": some})
		w.ask("alert.test", stepInput{})
	}
	w.ask("alert.set", stepInput{"mail": []string{}})
}

func (w *reachWorld) ask(operation string, input stepInput) {
	if err := w.control.Ask(w.T.Context(), operation, input, new(any)); err != nil {
		w.T.Fatalf("%s: %v", operation, err)
	}
}

func (w *reachWorld) submitForm(c *reachCase) error {
	l := c.ownLetter(byForm)
	if l == nil {
		return nil
	}

	answer, err := w.visitor.Try("POST", "/"+l.name, "text="+url.QueryEscape(letterText), "Content-Type: application/x-www-form-urlencoded")
	if err == nil && answer.StatusCode >= 400 {
		err = fmt.Errorf("the form answers %s", answer.Status)
	}
	return err
}

func (w *reachWorld) invite(c *reachCase) error {
	l := c.ownLetter(byInvitation)
	if l == nil {
		return nil
	}

	address := c.address("new", domain)
	if err := w.control.Ask(w.T.Context(), "account.add", stepInput{"address": address}, new(any)); err != nil {
		return err
	}
	return w.control.Ask(w.T.Context(), "account.invite", stepInput{"address": address, "to": l.to[0]}, new(any))
}

func (w *reachWorld) runSendmail(c *reachCase) error {
	l := c.ownLetter(bySendmail)
	if l == nil {
		return nil
	}

	args := append([]string{"sendmail", "--data", w.Data, "-i"}, l.to...)
	if l.stale {
		args = append(args, c.address("removed", domain))
	}

	cmd := need.Command(w.T, w.Program(), args...)
	cmd.Stdin = strings.NewReader("Subject: " + l.name + "\n\n" + letterText + "\n")
	out, _ := cmd.CombinedOutput()
	if l.status = cmd.ProcessState.ExitCode(); !slices.Contains([]int{0, 67, 77}, l.status) {
		return fmt.Errorf("sendmail exits with %d: %s", l.status, out)
	}
	return nil
}
