package alerts

import (
	"fmt"
	"strings"
	"time"

	"trivet/node/health"
)

// Message is an alert notification. It is also the JSON body of a webhook request.
type Message struct {
	ID    string       `json:"id"` // unchanged when the message is resent
	Topic health.Topic `json:"topic"`
	State string       `json:"state"` // firing or resolved
	Host  string       `json:"host"`
	Since time.Time    `json:"since"`
	health.Result
	Text string `json:"text"` // the whole alert as text, which chat programs display

	title, body string
}

func (m *Monitor) message(key health.Topic, a alert) Message {
	topic := topicOf(key)
	f := *a.Finding
	if f.Advice.String() == "" {
		f.Advice = health.Say("see-doctor")
	}
	out := Message{ID: string(topic) + "/" + a.event(), Topic: topic, State: "firing",
		Host: m.Hostname(), Since: a.Since, Result: health.ResultOf(f)}

	subject := out.Subject()
	if a.firing() {
		out.title = fmt.Sprintf("Alert: %s (%s)", subject, out.Host)
		out.body = fmt.Sprintf("Found: %s\nNext step: %s", f.Found, f.Advice)
	} else {
		out.State, out.Status, out.Paste = "resolved", health.OK, nil
		out.title = fmt.Sprintf("Resolved: %s (%s)", subject, out.Host)
		out.body = fmt.Sprintf("This problem is resolved. Found on %s: %s", a.Since.Format(time.RFC822), f.Found)
	}
	if m.HostNames != nil {
		out.title, out.body = m.HostNames(out.title), m.HostNames(out.body)
	}
	out.Text = strings.TrimSpace(
		fmt.Sprintf("%s\n\n%s\n\n%s", out.title, out.body, strings.Join(out.Paste, "\n")))
	return out
}
