package envelope

import (
	"context"
	"crypto/hmac"
	"crypto/sha256"
	"encoding/base32"
	"errors"
	"regexp"
	"strings"
	"time"
)

// SRS implements the Sender Rewriting Scheme. It embeds a foreign sender in an address of a hosted
// domain, so that forwarded mail passes SPF and its bounces return through this server. The formats
// are those of libsrs2, which most other forwarders use:
//
//	SRS0=hash=day=domain=local@ours    for the original sender
//	SRS1=hash=forwarder==rest@ours     for another forwarder's SRS0 address
type SRS struct {
	Key func(context.Context) ([]byte, error) // the secret, equal on all nodes; may be nil
	Now func() time.Time
}

const (
	srs0 = "SRS0"
	srs1 = "SRS1"
	// srsDays is how long a rewritten address is valid. Most queues give up within a week.
	srsDays = 21
	// srsHash is the length of the hash in base32 characters.
	srsHash = 8
	day     = 24 * time.Hour
)

// Errors of [SRS].
var (
	ErrNoKey        = errors.New("no key for sender rewriting (SRS) is configured")
	ErrNotRewritten = errors.New("the address was not rewritten by this server")
	ErrExpired      = errors.New("the rewritten sender address has expired")
)

var srsEncoding = base32.NewEncoding(srsDigits).WithPadding(base32.NoPadding)

// Rewrite returns the address in domain that stands for the sender from.
func (s SRS) Rewrite(ctx context.Context, from Path, domain string) (Path, error) {
	key, err := s.key(ctx)
	if err != nil {
		return Path{}, err
	}
	prefix, inner := srs0, srsDay(s.Now())+"="+from.Domain+"="+from.Local
	if m := foreignSRS0.FindStringSubmatch(from.Local); m != nil {
		prefix, inner = srs1, from.Domain+"="+m[1]
	} else if m := foreignSRS1.FindStringSubmatch(from.Local); m != nil {
		prefix, inner = srs1, m[1] // keep the first forwarder, drop the later one
	}
	return Path{Local: prefix + "=" + srsSum(key, inner) + "=" + inner, Domain: domain,
		International: from.International}, nil
}

// Local parts that other forwarders have rewritten. One that merely starts with SRS0 is ordinary.
var (
	foreignSRS0 = regexp.MustCompile(`^(?i:SRS0)([=+-][^=]+=[^=]+=[^=]+=.+)$`)
	foreignSRS1 = regexp.MustCompile(`^(?i:SRS1)[=+-][^=]+=([\w.-]+=[=+-].+)$`)
)

func (s SRS) key(ctx context.Context) ([]byte, error) {
	if s.Key == nil {
		return nil, ErrNoKey
	}
	return s.Key(ctx)
}

// ReturnTo returns the address to which a bounce for sender must go: the original sender if this
// server rewrote the address, and otherwise sender itself.
func (s SRS) ReturnTo(ctx context.Context, sender string) (string, error) {
	p, _, _ := ParsePath("<" + sender + ">")
	if !IsRewritten(p.Local) {
		return sender, nil
	}
	original, err := s.Restore(ctx, p.Local)
	if errors.Is(err, ErrNotRewritten) {
		return sender, nil
	}
	if errors.Is(err, ErrExpired) {
		err = nil // our own queue may keep mail for longer than srsDays
	}
	return original.String(), err
}

// cutSRS splits a rewritten local part, accepting any case and any of the usual separators.
func cutSRS(local string) (prefix, rest string, ok bool) {
	if len(local) < len(srs0)+1 || strings.IndexByte("=+-", local[len(srs0)]) < 0 {
		return "", "", false
	}
	prefix = strings.ToUpper(local[:len(srs0)])
	return prefix, local[len(srs0)+1:], prefix == srs0 || prefix == srs1
}

// Restore returns the address embedded in a local part that this server rewrote. If the local part
// is too old, it returns the address together with [ErrExpired].
func (s SRS) Restore(ctx context.Context, local string) (Path, error) {
	prefix, rest, ok := cutSRS(local)
	hash, inner, found := strings.Cut(rest, "=")
	if !ok || !found {
		return Path{}, ErrNotRewritten
	}
	key, err := s.key(ctx)
	if err != nil {
		return Path{}, err
	}
	if !hmac.Equal([]byte(strings.ToLower(hash)), []byte(srsSum(key, inner))) {
		return Path{}, ErrNotRewritten
	}
	first, second, ok := strings.Cut(inner, "=")
	if !ok {
		return Path{}, ErrNotRewritten
	}
	var text string
	if prefix == srs1 {
		text = quoteLocal(srs0+second) + "@" + first // second begins with the separator
	} else {
		domain, local, ok := strings.Cut(second, "=")
		if !ok {
			return Path{}, ErrNotRewritten
		}
		text = quoteLocal(local) + "@" + domain
	}
	p, after, ok := ParsePath("<" + text + ">")
	if !ok || after != "" || p.Domain == "" {
		return Path{}, ErrNotRewritten
	}
	if prefix == srs0 && !srsFresh(first, s.Now()) {
		return p, ErrExpired
	}
	return p, nil
}

// srsSum returns the hash of an embedded address. It ignores case, because some systems change the
// case of local parts.
func srsSum(key []byte, inner string) string {
	mac := hmac.New(sha256.New, key)
	mac.Write([]byte(strings.ToLower(inner)))
	return srsEncoding.EncodeToString(mac.Sum(nil))[:srsHash]
}

const srsDigits = "abcdefghijklmnopqrstuvwxyz234567"

// srsDay encodes the day in two characters, which repeat after 1,024 days.
func srsDay(now time.Time) string {
	n := now.Unix() / int64(day/time.Second) % 1024
	return string([]byte{srsDigits[n>>5], srsDigits[n&31]})
}

func srsFresh(text string, now time.Time) bool {
	if len(text) != 2 {
		return false
	}
	text = strings.ToLower(text)
	for i := range srsDays + 1 {
		if srsDay(now.Add(-time.Duration(i)*day)) == text {
			return true
		}
	}
	return false
}

// IsRewritten reports whether a local part has the form of SRS, whoever wrote it.
func IsRewritten(local string) bool {
	_, _, rewritten := cutSRS(local)
	return rewritten
}
