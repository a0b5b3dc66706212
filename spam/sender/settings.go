package sender

import (
	"encoding/json"
	"fmt"
	"net/netip"
	"slices"
	"strings"
	"time"

	"trivet/spam/threat"
)

// Settings configures the sender checks. All nodes share it.
type Settings struct {
	Greylist  GreylistSettings  `json:"greylist"`
	Lists     []List            `json:"lists"`
	Local     []netip.Prefix    `json:"local"` // networks whose hosts have no public names
	Rate      int               `json:"rate"`  // messages per network and [RateWindow] above which mail scores points; 0 disables
	Clamd     string            `json:"clamd,omitempty"`
	Rspamd    string            `json:"rspamd,omitempty"`
	Challenge ChallengeSettings `json:"challenge"`

	HoldJunk    bool `json:"hold_junk"`    // junk is not passed on to other servers
	RequireScan bool `json:"require_scan"` // users cannot send while clamd fails
}

// GreylistSettings configures greylisting.
type GreylistSettings struct {
	Off    bool           `json:"off"`
	Delay  Duration       `json:"delay"`  // earliest accepted retry after the first attempt
	Window Duration       `json:"window"` // latest accepted retry
	Keep   Duration       `json:"keep"`   // how long a contact that passed is remembered after the last message
	Good   []netip.Prefix `json:"good"`   // networks that are never greylisted
}

// ChallengeSettings configures challenges to unknown senders.
type ChallengeSettings struct {
	From float64  `json:"from"` // spam probability from which a sender is challenged
	Keep Duration `json:"keep"` // how long a copy waits for the answer
}

// Limits of the settings.
const (
	MaxLists    = 50
	MaxPrefixes = 1000
	MaxCodes    = 50 // most return codes of one block list
	MaxKeep     = 400 * 24 * time.Hour
)

// DefaultSettings returns the default settings. They enable no blocklist, because lists have terms
// of use.
func DefaultSettings() Settings {
	return Settings{
		Greylist: GreylistSettings{Delay: Duration(time.Minute), Window: Duration(48 * time.Hour), Keep: Duration(36 * 24 * time.Hour), Good: []netip.Prefix{}},
		Lists:    []List{},
		Local:    localNetworks(),
		Rate:     300,
		Challenge: ChallengeSettings{From: 0.5,
			Keep: Duration(7 * 24 * time.Hour)},
		HoldJunk:    true,
		RequireScan: true,
	}
}

// localNetworks returns the loopback, private and link-local networks, whose reverse names are
// meaningless.
func localNetworks() []netip.Prefix {
	var out []netip.Prefix
	for _, s := range []string{"127.0.0.0/8", "10.0.0.0/8", "172.16.0.0/12", "192.168.0.0/16", "169.254.0.0/16", "100.64.0.0/10", "::1/128", "fc00::/7", "fe80::/10"} {
		out = append(out, netip.MustParsePrefix(s))
	}
	return out
}

// ReadSettings parses the output of [Settings.Encode]. Missing fields get their [DefaultSettings]
// values.
func ReadSettings(b []byte) (Settings, error) {
	s := DefaultSettings()
	if len(b) == 0 {
		return s, nil
	}
	if err := json.Unmarshal(b, &s); err != nil {
		return DefaultSettings(), fmt.Errorf("read settings of the spam filter: %w", err)
	}
	return s, nil
}

// Encode validates the settings and returns them as JSON.
func (s Settings) Encode() ([]byte, error) {
	if err := s.check(); err != nil {
		return nil, err
	}
	return json.Marshal(s)
}

// check validates the settings.
func (s Settings) check() error {
	g := s.Greylist
	switch {
	case len(s.Lists) > MaxLists:
		return fmt.Errorf("at most %d lists are allowed", MaxLists)
	case len(s.Local) > MaxPrefixes || len(g.Good) > MaxPrefixes:
		return fmt.Errorf("at most %d networks are allowed", MaxPrefixes)
	case g.Delay < 0 || g.Window <= g.Delay || g.Keep <= 0 || time.Duration(g.Keep) > MaxKeep || time.Duration(g.Window) > MaxKeep:
		return fmt.Errorf("the greylist delay must be shorter than its window, and the window and keep time must be positive and at most %v", Duration(MaxKeep))
	case s.Rate < 0:
		return fmt.Errorf("the rate must not be negative")
	case !(s.Challenge.From >= 0 && s.Challenge.From <= 1) || s.Challenge.Keep <= 0 || time.Duration(s.Challenge.Keep) > MaxKeep:
		return fmt.Errorf("the challenge threshold must be between 0 and 1, and the keep time positive and at most %v", Duration(MaxKeep))
	}
	seen := map[string]bool{}
	for _, l := range s.Lists {
		if err := l.check(); err != nil {
			return err
		}
		if seen[l.Zone] {
			return fmt.Errorf("the list %s is configured twice", l.Zone)
		}
		seen[l.Zone] = true
	}
	if s.Clamd != "" {
		if _, err := threat.ParseClamd(s.Clamd); err != nil {
			return err
		}
	}
	if s.Rspamd != "" {
		if _, err := threat.ParseRspamd(s.Rspamd); err != nil {
			return err
		}
	}
	return nil
}

// within reports whether an address is in one of networks.
func within(a netip.Addr, networks []netip.Prefix) bool {
	return slices.ContainsFunc(networks, func(p netip.Prefix) bool { return p.Contains(a) })
}

// ParseNetworks parses a comma-separated list of networks and single addresses. "none" and "" yield
// an empty list.
func ParseNetworks(text string) ([]netip.Prefix, error) {
	out := []netip.Prefix{}
	if text == "" || text == "none" {
		return out, nil
	}
	for word := range strings.SplitSeq(text, ",") {
		word = strings.TrimSpace(word)
		if a, err := netip.ParseAddr(word); err == nil {
			out = append(out, netip.PrefixFrom(a.Unmap(), a.Unmap().BitLen()))
			continue
		}
		p, err := netip.ParsePrefix(word)
		if err != nil {
			return nil, fmt.Errorf("%q is not a network of the form 192.0.2.0/24", word)
		}
		out = append(out, p.Masked())
	}
	return out, nil
}

// Network returns the IPv4 /24 or IPv6 /64 that identifies a sender, or "" for an invalid address.
func Network(a netip.Addr) string {
	a = a.Unmap().WithZone("")
	bits := 64
	if a.Is4() {
		bits = 24
	}
	p, err := a.Prefix(bits)
	if err != nil || !p.IsValid() {
		return ""
	}
	return p.String()
}

// Duration is a [time.Duration] that is marshalled as text, such as "48h0m0s".
type Duration time.Duration

func (d Duration) String() string { return time.Duration(d).String() }

// MarshalText implements encoding.TextMarshaler.
func (d Duration) MarshalText() ([]byte, error) { return []byte(d.String()), nil }

// UnmarshalText implements encoding.TextUnmarshaler.
func (d *Duration) UnmarshalText(text []byte) error {
	v, err := time.ParseDuration(string(text))
	*d = Duration(v)
	return err
}
