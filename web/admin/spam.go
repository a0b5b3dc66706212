package admin

import (
	"io"
	"net/netip"
	"slices"

	"trivet/internal/base/textutil"
	"trivet/storage"
)

// spamActions are the forms for spam policies, training and test checks.
var spamActions = map[string]action{
	"spam-policy": {op: "spam.policy", sure: "admin.sure-policy", deletes: filled("reset"), subject: by("scope"), scoped: true, input: func(_ *call, f form) (any, error) {
		if f.on("reset") {
			return object{"scope": f.text("scope"), "reset": true}, nil
		}
		in := object{"scope": f.text("scope"), "mode": f.text("mode")}
		for _, name := range []string{"junk", "defer", "reject"} {
			share, err := f.share(name)
			if err != nil {
				return nil, err
			}
			if f.text(name) != "" {
				in[name] = share
			}
		}
		return f.omitUnchanged(in, "mode"), nil
	}},
	"spam-teach": {op: "spam.teach", subject: by("address"), scoped: true, input: func(_ *call, f form) (any, error) {
		messages, err := f.messages()
		return object{"address": f.text("address"), "unwanted": f.text("as") == "unwanted", "files": messages}, err
	}},
	"message-check": {op: "check.message", subject: by("address"), scoped: true, show: true, input: func(_ *call, f form) (any, error) {
		messages, err := f.messages()
		if err != nil {
			return nil, err
		}
		in, err := origin(f)
		in["address"], in["octets"] = f.text("address"), messages[0]
		return in, err
	}},
	"spf-check":   {op: "check.spf", subject: senderDomain, scoped: true, show: true, input: func(_ *call, f form) (any, error) { return origin(f) }},
	"spam-forget": {op: "spam.forget", subject: by("address"), scoped: true, input: named("address"), sure: "admin.sure-forget"},
}

// origin reads the sending server's IP address, HELO name and envelope sender from a form.
func origin(f form) (object, error) {
	in := object{"ip": f.text("ip"), "from": f.text("from"), "helo": f.text("helo")}
	if _, err := netip.ParseAddr(f.text("ip")); err != nil && f.text("ip") != "" {
		return in, invalid("admin.form-address", f.text("ip"))
	}
	return in, nil
}

// senderDomain returns the domain of the form's envelope sender.
func senderDomain(f form) string {
	from := f.text("from")
	return textutil.DomainOf(from)
}

// messages returns the form's pasted message and uploaded files.
func (f form) messages() (all [][]byte, err error) {
	if text := f.Get("text"); f.text("text") != "" {
		all = append(all, []byte(text))
	}
	if f.files != nil {
		for _, header := range f.files.File["file"] {
			file, err := header.Open()
			if err != nil {
				return nil, err
			}
			data, err := io.ReadAll(file)
			file.Close() // only read, so the error does not matter
			if err != nil {
				return nil, err
			}
			if len(data) > 0 {
				all = append(all, data)
			}
		}
	}
	if len(all) == 0 {
		return nil, invalid("admin.form-message")
	}
	return all, nil
}

// scores summarises the spam scores of recent messages.
type scores struct {
	Messages int
	Junk     int
	Bins     []struct{ Accepted, Junk int } // by probability, from 0 to 1 in equal steps
	Reasons  []struct {
		Name     string
		Messages int
		Points   float64
		Meaning  string `json:"-"`
	}
}

type spamPage struct {
	Scores   scores
	Chart    columns
	Policies []storage.SpamPolicy
}

func loadSpam(c *call) (any, error) {
	var p spamPage
	in := object{}
	if !c.scope.all {
		in["domains"] = c.scope.domains
	}
	err := c.askAll([]question{{"spam.scores", in, &p.Scores}, {"spam.policies", object{}, &p.Policies}})
	p.Policies = slices.DeleteFunc(p.Policies, func(s storage.SpamPolicy) bool { return !c.scope.has(s.Scope) })
	for i, r := range p.Scores.Reasons {
		p.Scores.Reasons[i].Meaning, _ = c.Reason(r.Name, "")
	}
	for i, b := range p.Scores.Bins {
		step := 100 / len(p.Scores.Bins)
		text := c.T("admin.score-bin", i*step, (i+1)*step, b.Accepted, b.Junk)
		p.Chart.add(text, float64(b.Accepted), float64(b.Junk))
	}
	return &p, err
}

// learned holds the training statistics of one spam model.
type learned struct {
	Address                    string // empty for the server-wide model
	Ham, Spam, Waiting, Octets int64
	Mature                     bool
}

func loadLearning(c *call) (any, error) {
	var all []learned
	err := c.ask("spam.stats", object{}, &all)
	return slices.DeleteFunc(all, func(l learned) bool { return l.Address != "" && !c.scope.has(l.Address) }), err
}
