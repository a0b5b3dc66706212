package manage

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"unicode"

	"trivet/internal/base/lazyregexp"
	"trivet/internal/base/textutil"
	"trivet/storage"
)

// userListHeadings name the columns of Google's and Microsoft's lists of users, and of hosting panels.
var userListHeadings = map[string][]string{
	"blocked": {"blockcredential", "signinblocked"},
	"active":  {"active"},
	"status":  {"statusreadonly"},
	"further": {"proxyaddresses", "emailaddresses", "aliases", "emailaliases", "aliasesreadonly"},
}

var errMask = errors.New("this is a mask, not a password; empty the cell, or leave out --user-list=false")

// readBlocked reads Microsoft's "Block credential".
func (w *Wanted) readBlocked(cell string) error {
	i := slices.Index(noAndYes, strings.ToLower(cell))
	if i < 0 {
		return errors.New("write yes or no")
	}
	w.blocked = w.blocked || i%2 == 1
	return nil
}

// readStatus reads Google's "Status".
func (w *Wanted) readStatus(cell string) error {
	switch cell = strings.ToLower(cell); {
	case strings.HasPrefix(cell, "suspended"), strings.HasPrefix(cell, "archived"):
		w.blocked = true
	case cell != "active":
		return errors.New("write Active, Suspended or Archived")
	}
	return nil
}

// addressKind matches what precedes an entry of Microsoft's "Proxy addresses", which are joined by "+".
var addressKind = lazyregexp.New(`(?i)(^|[+;, ])(smtp|sip|spo|x500|x400|eum):`)

// readFurther reads a list of addresses. Entries for anything but mail are no addresses to lose.
func (w *Wanted) readFurther(cell string) error {
	for entry := range strings.SplitSeq(addressKind.ReplaceAllString(cell, "\n$2:"), "\n") {
		kind, list, marked := strings.Cut(entry, ":")
		if !marked {
			list = entry
		} else if !strings.EqualFold(kind, "smtp") {
			continue
		}

		for address := range strings.FieldsFuncSeq(list, func(r rune) bool { return r == ',' || r == ';' || unicode.IsSpace(r) }) {
			w.further = append(w.further, address)
		}
	}
	return nil
}

// takeUserList applies what the columns of a user list say.
func (w *Wanted) takeUserList() {
	w.further = slices.DeleteFunc(w.further, func(address string) bool { return strings.EqualFold(address, w.Address) })
	if w.blocked {
		w.Disabled = new(true)
	}
}

// Addresses returns the account's address, and its further ones that an import may create.
func (w Wanted) Addresses() []string {
	return append([]string{w.Address}, slices.DeleteFunc(slices.Clone(w.further), providersOwn.MatchString)...)
}

// providersOwn matches the address that Microsoft or Google gives each user in its own domain, and that cannot move.
var providersOwn = lazyregexp.New(`(?i)\.(onmicrosoft\.com|test-google-a\.com)$`)

// lose returns the error for a part of a row that cannot be imported, or with --partial only names that part.
func (p *plan) lose(w Wanted, format string, args ...any) error {
	if !w.partial {
		return fmt.Errorf(format+partialAdvice, args...)
	}
	p.warn(w, format, args...)
	return nil
}

// furtherAddress is an alias that an import creates.
type furtherAddress struct{ address, account string }

// planFurther adds an account's further addresses, all or none.
func (p *plan) planFurther(ctx context.Context, c *Change, w Wanted) error {
	var fresh []string
	for _, written := range w.further {
		address, err := p.checkFurther(ctx, c, w, written)
		if err != nil {
			return err
		}
		if address != "" && !slices.Contains(fresh, address) {
			fresh = append(fresh, address)
		}
	}

	for _, address := range fresh {
		p.aliasTargets[address], p.taken[address] = []string{c.Address}, "an alias"
		p.further = append(p.further, furtherAddress{address, c.Address})
		c.Fields = append(c.Fields, "alias="+address)
	}
	return nil
}

// checkFurther returns a further address if it needs an alias, and otherwise "".
func (p *plan) checkFurther(ctx context.Context, c *Change, w Wanted, written string) (string, error) {
	if providersOwn.MatchString(written) {
		p.warn(w, "%.80s stays with its provider", written)
		return "", nil
	}

	address, err := newAddress(written)
	if err != nil {
		return "", p.lose(w, "%.80q is no valid address", written)
	}

	_, err = p.store.AccountByAddress(ctx, address)
	switch {
	case err != nil && storage.KindOf(err) != storage.KindNotFound:
		return "", err
	case address == c.Address || slices.Contains(p.aliasTargets[address], c.Address):
		return "", nil
	case !p.hosted[textutil.DomainOf(address)]:
		return "", p.lose(w, "%s gets no mail, because its domain is not hosted here (see 'trivet domain add')", address)
	case err == nil || p.taken[address] != "" || p.listed[address]:
		return "", p.lose(w, "%s is in use, so its mail does not go to %s", address, c.Address)
	}
	return address, nil
}

// addFurther creates the planned aliases. The accounts exist by now, and their generated passwords must still be
// shown, so a failure is only listed.
func (p *plan) addFurther(ctx context.Context) {
	for _, f := range p.further {
		if _, err := p.store.CreateAlias(ctx, f.address, []string{f.account}); err != nil {
			p.result.Problems = append(p.result.Problems, fmt.Sprintf("%s gets no mail: %v; import the file again", f.address, err))
		}
	}
}
