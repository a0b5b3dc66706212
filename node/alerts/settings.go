package alerts

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"net/url"
	"slices"
	"strings"
	"time"

	"trivet/node/control"
	"trivet/node/health"
	"trivet/storage/directory"
)

const (
	settingName   = "alerts"
	maxAddresses  = 10
	shortestRound = 100 * time.Millisecond
	longestRound  = 10 * time.Minute
)

// settings holds the replicated alert settings.
type settings struct {
	Mail, Mute     []string
	Webhook, NTP   string
	Push           bool
	Every          time.Duration
	Online         bool  // set once alerts are configured; until then no outside service is queried
	Network        bool  // also make the checks of doctor that contact other servers
	Administrators *bool // nil: as long as no other receiver was chosen
}

func defaults() settings { return settings{Every: time.Minute} }

func (m *Monitor) settings(ctx context.Context) (settings, error) {
	s := defaults()
	err := m.LoadSetting(ctx, settingName, &s)
	return s, err
}

// Change is the request of `alert set`. A nil field keeps its current value.
type Change struct {
	Mail    []string `json:"mail" help:"address to send alerts to"`
	Webhook *string  `json:"webhook" cli:"file" help:"URL to post to; -: standard input"`
	Push    *bool    `json:"push" help:"notify the devices of all administrators"`
	Mute    []string `json:"mute" help:"kind of alert not to raise"`
	NTP     *string  `json:"ntp" help:"time server to compare the clocks with, HOST:PORT"`
	Every   *string  `json:"every" help:"time between two checks; initially 1m"`

	Administrators *bool `json:"administrators" help:"mail all administrators; initially on, until another receiver is set"`
	Network        *bool `json:"network" help:"also check the DNS, the routes and port 25, as doctor does"`
}

func (s *settings) apply(in Change) (err error) {
	if in.Mail != nil {
		s.Mail = in.Mail
	}
	if in.Mute != nil {
		s.Mute = in.Mute
	}
	control.Assign(&s.Webhook, in.Webhook)
	control.Assign(&s.Push, in.Push)
	control.Assign(&s.NTP, in.NTP)
	control.Assign(&s.Network, in.Network)
	s.Administrators = cmp.Or(in.Administrators, s.Administrators)
	if in.Every != nil {
		s.Every, _ = time.ParseDuration(*in.Every) // check refuses 0
	}
	s.Webhook, s.Online = strings.TrimSpace(s.Webhook), true
	for i, address := range s.Mail {
		if s.Mail[i], err = directory.WrittenRecipient(address); err != nil {
			return err
		}
	}
	return s.check()
}

// toAdministrators reports whether alerts are mailed to all administrators. Mail is empty, and not
// nil, after the choice to mail nobody.
func (s *settings) toAdministrators() bool {
	if s.Administrators != nil {
		return *s.Administrators
	}
	return s.Mail == nil && s.Webhook == "" && !s.Push
}

func (s *settings) check() error {
	for _, kind := range s.Mute {
		if !slices.Contains(health.Kinds, kind) {
			return fmt.Errorf("unknown alert kind %q; use one of %s", kind, health.Listed(health.Kinds))
		}
	}
	switch _, _, err := net.SplitHostPort(s.NTP); {
	case s.NTP != "" && err != nil:
		return errors.New("the time server must be HOST:PORT, such as pool.ntp.org:123")
	case len(s.Mail) > maxAddresses:
		return fmt.Errorf("alerts go to at most %d addresses", maxAddresses)
	case s.Every < shortestRound || s.Every > longestRound:
		return fmt.Errorf("the time between two checks must be from %v to %v", shortestRound, longestRound)
	case s.Webhook != "" && s.hookAddress() == "":
		return errNoURL
	}
	return nil
}

var errNoURL = errors.New("a webhook must be a URL that begins with https:// or http://")

// hookAddress returns the webhook's HOST:PORT, which is not secret, or "" if there is no valid
// URL.
func (s *settings) hookAddress() string {
	u, err := url.Parse(s.Webhook)
	if err != nil {
		return ""
	}
	usual := map[string]string{"http": "80", "https": "443"}[u.Scheme]
	if usual == "" || u.Hostname() == "" {
		return ""
	}
	return net.JoinHostPort(u.Hostname(), cmp.Or(u.Port(), usual))
}
