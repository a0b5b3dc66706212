package hosting

import (
	"context"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"time"

	"trivet/hosting/rules"
	"trivet/hosting/static"
	"trivet/storage"
)

var (
	errPath      = refuse(http.StatusBadRequest, "invalid path")
	errLogin     = refuse(http.StatusUnauthorized, "log in to see this")
	errForbidden = refuse(http.StatusForbidden, "forbidden")
	errBusy      = refuse(http.StatusServiceUnavailable, "this site is busy; try again in a moment")
)

// ErrRate is returned to a client that has made too many requests or password guesses.
var ErrRate = refuse(http.StatusTooManyRequests, "too many requests; try again later")

func (v *Visit) admitToEnvironment(r *http.Request) error {
	if v.Public {
		return nil
	}
	if err := v.requireUser(r); err != nil {
		return err
	}
	if !v.site.RoleOf(v.User).Includes(storage.SiteViewer) {
		return v.notForUser()
	}
	return nil
}

func (v *Visit) notForUser() error {
	return refuse(http.StatusForbidden, "access denied for "+v.User.Address)
}

// admitPath enforces the rules for a request's path and for the file that it maps to, and returns
// that file.
func (v *Visit) admitPath(r *http.Request) (*static.File, error) {
	if _, plain := rules.Fold(r.URL.Path); !plain {
		return nil, errPath
	}
	file, _ := v.Deployment.Public.Find(r.URL.Path)
	if len(v.release.rules) == 0 && v.User.ID == 0 { // a user's visit must obey later rules too
		return file, nil
	}
	to := target{spellings: spellingsOf(r.URL), url: r.URL}
	if file != nil && file.Path != r.URL.Path {
		to.spellings, to.file = append(to.spellings, rules.Spellings(file.Path)...), file.Path
	}
	return file, v.admit(r, v.release, to)
}

// target is something that a visit is about to reach.
type target struct {
	spellings []string // which a rule's path is matched against
	url       *url.URL // which its except is matched against
	file      string   // the file or script that url leads to, if it has another path
}

func fileTarget(path string) target {
	return target{spellings: rules.Spellings(path), url: &url.URL{Path: path}}
}

// guardedBy reports whether a rule decides who may reach the target.
func (t target) guardedBy(rule *rules.Rule) bool {
	return rule.Matches(t.spellings) && !rule.Exempts(t.url, t.file)
}

// admit enforces the matching rules. Their limits count once per visit. An exception holds for one target only,
// since a rewrite or a fallback may lead from there to a guarded one.
func (v *Visit) admit(r *http.Request, of *release, to target) error {
	for _, rule := range of.rules {
		if !rule.Matches(to.spellings) {
			continue
		}
		if err := v.enforce(r, rule, rule.Exempts(to.url, to.file)); err != nil {
			return err
		}
	}
	v.requireAdmission(to)
	return nil
}

func (v *Visit) enforce(r *http.Request, rule *rules.Rule, exempt bool) error {
	first := !slices.Contains(v.matched, rule)
	guards := !exempt && (first || rule.Except != nil)
	if guards && rule.Refuses(v.Client, r.UserAgent()) {
		return errForbidden
	}

	var err error
	if first {
		err = v.limit(r, &rule.Rate, rule.MaxBody)
	}
	if err == nil && guards && rule.Allow != nil {
		err = v.requireMember(r, rule)
	}
	if err == nil && first {
		v.matched = append(v.matched, rule)
	}
	return err
}

func (v *Visit) requireMember(r *http.Request, rule *rules.Rule) error {
	if err := v.requireUser(r); err != nil {
		return err
	}
	allowed, err := v.release.allows(r.Context(), v.server.cfg.Store, rule, v.User)
	if err == nil && !allowed {
		err = v.notForUser()
	}
	return err
}

// limit applies a rate limit and a body size limit to a request. A zero value means no limit.
func (v *Visit) limit(r *http.Request, rate *rules.Rate, size rules.Size) error {
	if wait := v.release.limiter.take(rate, v.Client, time.Now()); wait > 0 {
		v.exchange.Header().Set("Retry-After", strconv.Itoa(int(wait.Seconds())+1))
		return ErrRate
	}
	switch {
	case size > 0 && r.ContentLength > int64(size):
		return &http.MaxBytesError{Limit: int64(size)}
	case size > 0 && r.ContentLength < 0:
		r.Body = http.MaxBytesReader(nil, r.Body, int64(size))
	}
	return nil
}

// Includes reports whether an account is in an audience, using current group memberships.
func Includes(
	ctx context.Context, store *storage.Store, a rules.Audience, address string,
) (bool, error) {
	inGroup := func(group string) (bool, error) {
		_, err := store.MemberOf(ctx, group, address)
		if storage.KindOf(err) == storage.KindNotFound {
			return false, nil
		}
		return err == nil, err
	}
	if included, err := a.Includes(address, inGroup); included || err != nil {
		return included, err
	}
	a, err := renamed(ctx, store, a)
	if err != nil {
		return false, err
	}
	return a.Includes(address, inGroup)
}

// renamed returns an audience with the current names of its accounts and domains, because a rename
// does not rewrite a deployment's rules.
func renamed(ctx context.Context, store *storage.Store, a rules.Audience) (rules.Audience, error) {
	var current rules.Audience
	for _, entry := range a {
		kind := entry[:strings.IndexByte(entry, ':')+1]
		name, err := store.People.CurrentName(ctx, entry[len(kind):])
		if err == nil {
			current = append(current, kind+name)
		} else if storage.KindOf(err) != storage.KindInvalid {
			return nil, err
		}
	}
	return current, nil
}
