package mail

import (
	"context"
	"net/http"
	"slices"
	"strings"
	"time"
	"unicode"

	"trivet/auth"
	"trivet/egress"
	"trivet/internal/mail/imageproxy"
	"trivet/storage"
	"trivet/web"
)

const (
	prefImages       = "mail.images"        // set if remote images load for all senders
	prefImageSenders = "mail.image-senders" // their addresses otherwise, separated by spaces
)

// imagePolicy says whose remote images an account loads without being asked.
type imagePolicy struct {
	Always  bool
	Senders []string
}

func imagePolicyOf(prefs map[string]string) imagePolicy {
	return imagePolicy{prefs[prefImages] != "", strings.Fields(prefs[prefImageSenders])}
}

// allows reports whether an open message loads its images. Junk and suspicious mail never do.
func (p imagePolicy) allows(m *messageView) bool {
	return !m.suspicious() && (p.Always || slices.Contains(p.Senders, m.ImageSender()))
}

func (m *messageView) suspicious() bool {
	return m.Folder.Junk() || m.Verdict == nil || len(m.Verdict.Warnings) > 0
}

// ImageSender returns the author's address if it is authenticated, so that its images can be allowed
// permanently. It relies on the stored verdict, because anybody can write header fields.
func (m *messageView) ImageSender() string {
	if m.suspicious() || !m.Verdict.authenticated || !isImageSender(m.From.Address) {
		return ""
	}
	return strings.ToLower(m.From.Address)
}

func isImageSender(address string) bool {
	return strings.Contains(address, "@") && !strings.ContainsFunc(address, unicode.IsSpace)
}

// changeImageSenders adds the address in the field "allow" or removes that in "block".
//
// About 300 senders can be allowed.
func (m *settingsPages) changeImageSenders(r *http.Request, v *web.Visit) error {
	prefs, err := m.store.Preferences(r.Context(), v.Account.ID)
	if err != nil {
		return err
	}
	senders := slices.DeleteFunc(imagePolicyOf(prefs).Senders, func(address string) bool {
		return address == r.PostFormValue("block")
	})
	if address := r.PostFormValue("allow"); isImageSender(address) {
		senders = append(senders, strings.ToLower(address))
	} else if address != "" {
		return &storage.Error{Op: "allow a sender's images", Kind: storage.KindInvalid}
	}
	slices.Sort(senders)
	list := strings.Join(slices.Compact(senders), " ")
	err = m.store.SetPreference(r.Context(), v.Account.ID, prefImageSenders, list)
	return explainInvalid(err, "reading.senders-full")
}

// serveImage needs no session; see package imageproxy.
func (m *reader) serveImage(w http.ResponseWriter, r *http.Request, _ *web.Visit) error {
	m.images.ServeHTTP(w, r)
	return nil
}

// localImageProxy returns a proxy whose URLs are valid in this process only.
func localImageProxy(now func() time.Time) *imageproxy.Proxy {
	key := auth.NewSecret()
	return imageproxy.New(new(egress.Dialer).Client(),
		func(context.Context) ([]byte, error) { return key, nil }, now)
}
