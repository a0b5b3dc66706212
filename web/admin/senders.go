package admin

import (
	"cmp"
	"maps"
	"net/netip"
	"slices"
	"strconv"
	"strings"
	"time"

	"trivet/storage"
	"trivet/web"
)

// senderActions are the forms for sender reputation, challenges, block lists and other checks.
var senderActions = map[string]action{
	"reputation-forget": {op: "spam.reputation.forget", sure: "admin.sure-forget", asksOf: "name", input: named("name")},
	"kept-release":      {op: "spam.release", input: keptID},
	"kept-drop":         {op: "spam.drop", input: keptID, sure: "admin.sure-kept"},
	"sender-set": {op: "sender.set", input: func(_ *call, f form) (any, error) {
		in := object{
			"domain": f.text("domain"), "policy": f.text("policy"), "trusted": f.on("trusted"),
		}
		return f.omitUnchanged(in, "policy", "trusted"), nil
	}},
	"spam-settings": {op: "spam.settings", input: func(_ *call, f form) (any, error) {
		good, err := f.networks("good")
		local, localErr := f.networks("local")
		rate, rateErr := f.whole("rate")
		from, fromErr := f.share("challenge_from")
		return object{"greylist": f.on("greylist"), "delay": f.text("delay"), "window": f.text("window"), "keep": f.text("keep"), "good": good, "local": local, "rate": rate,
			"hold_junk": f.on("hold_junk"), "require_scan": f.on("require_scan"),
			"clamd": f.text("clamd"), "rspamd": f.text("rspamd"), "challenge_from": from, "challenge_keep": f.text("challenge_keep")}, cmp.Or(err, localErr, rateErr, fromErr)
	}},
	"sign-add": {op: "spam.signs.change", input: texts("name", "entry")},
	"sign-remove": {op: "spam.signs.change", sure: "admin.sure", asksOf: "entry", input: func(_ *call, f form) (any, error) {
		return object{"name": f.text("name"), "entry": f.text("entry"), "remove": true}, nil
	}},
	"list-add":    {op: "spam.settings", input: changedList},
	"list-remove": {op: "spam.settings", sure: "admin.sure", asksOf: "zone", input: func(_ *call, f form) (any, error) { return object{"remove_list": f.text("zone")}, nil }},
	"list-check":  {op: "spam.dnsbl.check", show: true, input: named("zone")},
}

// changedList builds a block list from a form. For an existing list, empty fields keep their
// values.
func changedList(c *call, f form) (any, error) {
	var now checksPage
	err := c.ask("spam.settings.show", object{}, &now)
	in := object{"zone": f.text("zone"), "kind": "ip", "points": 2.5}
	for _, l := range now.Lists {
		if strings.EqualFold(l.Zone, strings.TrimSuffix(f.text("zone"), ".")) {
			in = object{"zone": l.Zone, "kind": l.Kind, "points": l.Points, "codes": l.Codes}
			if l.Label != "" {
				in["label"] = l.Label
			}
		}
	}
	points, pointsErr := f.number("points")
	codes, codesErr := f.codes("codes")
	in = f.overlay(in, object{"kind": f.text("kind"), "points": points, "codes": codes, "label": f.text("label")})
	return object{"add_list": in}, cmp.Or(err, pointsErr, codesErr)
}

func keptID(_ *call, f form) (any, error) {
	id, err := f.whole("id")
	return object{"id": id}, err
}

// networks parses a field with a list of networks.
func (f form) networks(name string) ([]netip.Prefix, error) {
	all := []netip.Prefix{}
	for _, word := range f.list(name) {
		p, err := network(word)
		if err != nil {
			return nil, err
		}
		all = append(all, p)
	}
	return all, nil
}

// codes parses the points for a block list's return codes, such as 127.0.0.2=4.
func (f form) codes(name string) (map[string]float64, error) {
	codes := map[string]float64{}
	for _, word := range f.list(name) {
		code, worth, found := strings.Cut(word, "=")
		points, err := strconv.ParseFloat(worth, 64)
		if !found || err != nil {
			return nil, invalid("admin.form-code", word)
		}
		codes[code] = points
	}
	return codes, nil
}

type sendersPage struct {
	Reputations []storage.Reputation
	Greylist    []storage.GreylistEntry
	Kept        []storage.KeptCopy
	Decisions   []storage.SenderPolicy
}

func loadSenders(c *call) (any, error) {
	var p sendersPage
	rows := func(list string) object {
		return object{"name": c.query("q"), "limit": web.ListDepth(c.req.URL.Query(), list)}
	}
	return &p, c.askAll([]question{{"spam.reputation", rows("reputation"), &p.Reputations},
		{"spam.greylist", rows("greylist"), &p.Greylist}, {"spam.kept", rows("kept"), &p.Kept},
		{"sender.list", object{}, &p.Decisions}})
}

// checksPage holds the settings of the spam checks.
type checksPage struct {
	Greylist struct {
		Off                 bool
		Delay, Window, Keep period
		Good                []netip.Prefix
	}
	Lists         []blockList
	Signs         map[string][]string // custom entries, by list name
	Local         []netip.Prefix
	Rate          int
	Clamd, Rspamd string
	HoldJunk      bool `json:"hold_junk"`
	RequireScan   bool `json:"require_scan"`
	Challenge     struct {
		From float64
		Keep period
	}
}

// period is a duration in Go's notation, such as 48h0m0s.
type period string

// Short formats the duration without trailing zero units.
func (p period) Short() string {
	d, err := time.ParseDuration(string(p))
	if err != nil {
		return string(p)
	}
	return web.Duration(d)
}

type blockList struct {
	Zone, Kind, Label string
	Points            float64
	Codes             map[string]float64
}

// Answers formats the list's return codes for the form.
func (l blockList) Answers() string {
	var words []string
	for _, code := range slices.Sorted(maps.Keys(l.Codes)) {
		words = append(words, code+"="+strconv.FormatFloat(l.Codes[code], 'g', -1, 64))
	}
	return strings.Join(words, " ")
}

// AskedFrom returns the spam probability, in per cent, from which senders are challenged.
func (p checksPage) AskedFrom() float64 { return p.Challenge.From * 100 }

func loadChecks(c *call) (any, error) {
	var p checksPage
	return &p, c.askAll([]question{{"spam.settings.show", object{}, &p},
		{"spam.signs", object{}, &p.Signs}})
}
