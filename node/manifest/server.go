package manifest

import (
	"cmp"
	"context"
	"fmt"
	"reflect"
	"strings"

	"trivet/egress"
	"trivet/hosting"
	"trivet/internal/base/tomlflag"
	policypart "trivet/internal/feature/policy/part"
	"trivet/internal/node/policy"
	"trivet/node/certs"
	"trivet/node/control"
	"trivet/node/sites"
)

// These sections are exported only when they are in use. A nil field is a key that the text omits.
type (
	settingsWeb struct {
		TrustedProxies *[]string `toml:"trusted_proxies"`
	}
	// settingsACME has the fields of [certs.ACMEChange].
	settingsACME struct {
		Agreed    *bool     `toml:"agree"`
		Directory *string   `toml:"directory"`
		Email     *string   `toml:"email"`
		Challenge *string   `toml:"challenge"`
		Names     *[]string `toml:"names"`
		Profile   *string   `toml:"profile"`
		Roots     *string   `toml:"roots,multiline"`
	}
)

// serverNow reads the policies, the trusted proxies and the certificate authority into s.
func (a *Applier) serverNow(ctx context.Context, s *settingsText) error {
	catalogue, err := a.Store.Sites.Catalogue(ctx)
	if err != nil {
		return err
	}
	if proxies := hosting.List(catalogue, hosting.SettingTrustedProxies); len(proxies) > 0 {
		s.Web = &settingsWeb{TrustedProxies: &proxies}
	}

	return cmp.Or(a.LoadSetting(ctx, policy.Setting, &s.Policies), a.LoadSetting(ctx, certs.SettingACME, &s.ACME))
}

func policySteps(now, wanted map[string]any, step func(string, any, string, ...any)) error {
	for name, written := range sorted(wanted) {
		stored, _ := now[name].(string)

		switch value, err := policy.Canonical(name, tomlflag.Format(written)); {
		case err != nil:
			return control.Invalid("apply settings", "policy %s: %v", name, err)
		case value == stored:
		case value == "":
			step(policypart.Remove.Name, control.Named{Name: name}, "return %s to its default", name)
		default: // forced, because an export may have any size that setup accepts
			step(policypart.Set.Name, policypart.Change{Name: name, Value: value, Force: true}, "set %s to %s", name, value)
		}
	}
	return nil
}

func webSteps(now, wanted *settingsWeb, step func(string, any, string, ...any)) error {
	if !changes(now, wanted) {
		return nil
	}

	proxies := *wanted.TrustedProxies
	if err := new(egress.Networks).Set(strings.Join(proxies, ",")); err != nil {
		return control.Invalid("apply settings", "trusted_proxies: %w", err)
	}

	step("site.settings", sites.Settings{TrustedProxies: append([]string{}, proxies...)}, "trust the proxies %v", proxies)
	return nil
}

func acmeSteps(now, wanted *settingsACME, step func(string, any, string, ...any)) error {
	if !changes(now, wanted) {
		return nil
	}

	change := certs.ACMEChange(*wanted)
	if err := change.Check(); err != nil {
		return control.Invalid("apply settings", "acme: %w", err)
	}

	step("certificate.acme", change, "set how certificates are ordered")
	return nil
}

// changes reports whether a key of wanted has another value than now. T is a struct of pointers.
func changes[T any](now, wanted *T) bool {
	if wanted == nil {
		return false
	}

	before := reflect.ValueOf(cmp.Or(now, new(T))).Elem()
	for field, value := range reflect.ValueOf(*wanted).Fields() {
		old := before.FieldByIndex(field.Index)
		if old.IsNil() {
			old = reflect.New(field.Type.Elem())
		}
		if !value.IsNil() && fmt.Sprint(value.Elem()) != fmt.Sprint(old.Elem()) { // an empty list equals none
			return true
		}
	}
	return false
}
