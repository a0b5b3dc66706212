package envelope

import (
	"context"
	"crypto/hmac"
	"strconv"
	"strings"
)

// keeperPrefix begins a keeper's return address: kept=hash=day=account, with the id in base 36. If automatic
// replies may go to the message's sender, =domain=local follows.
const keeperPrefix = "kept="

// KeeperAddress returns the local part of an address whose bounces go to an account. It takes the place of
// a sender who may be forged.
func (s SRS) KeeperAddress(ctx context.Context, account int64) (string, error) {
	return s.AnswerAddress(ctx, account, Path{})
}

// AnswerAddress is like KeeperAddress, but also names a sender for automatic replies. It leaves out one that is
// null, or that would not give a plain local part of at most 64 bytes (RFC 5321 section 4.5.3.1.1).
func (s SRS) AnswerAddress(ctx context.Context, account int64, sender Path) (string, error) {
	key, err := s.key(ctx)
	if err != nil {
		return "", err
	}

	signed := func(inner string) string { return keeperPrefix + srsSum(key, keeperPrefix+inner) + "=" + inner }
	inner := srsDay(s.Now()) + "=" + strconv.FormatInt(account, 36)

	local := signed(inner + "=" + sender.Domain + "=" + sender.Local)
	if sender.IsNull() || sender.International || len(local) > 64 || quoteLocal(local) != local {
		return signed(inner), nil
	}
	return local, nil
}

// Keeper returns the account and the sender of a [SRS.AnswerAddress]. It fails like [SRS.Restore].
func (s SRS) Keeper(ctx context.Context, local string) (account int64, sender Path, _ error) {
	if len(local) < len(keeperPrefix) || !strings.EqualFold(local[:len(keeperPrefix)], keeperPrefix) {
		return 0, Path{}, ErrNotRewritten
	}

	key, err := s.key(ctx)
	if err != nil {
		return 0, Path{}, err
	}

	hash, inner, _ := strings.Cut(local[len(keeperPrefix):], "=")
	issued, rest, _ := strings.Cut(inner, "=")
	id, rest, _ := strings.Cut(rest, "=")
	account, err = strconv.ParseInt(id, 36, 64)
	switch {
	case err != nil || !hmac.Equal([]byte(strings.ToLower(hash)), []byte(srsSum(key, keeperPrefix+inner))):
		return 0, Path{}, ErrNotRewritten
	case !srsFresh(issued, s.Now()):
		return 0, Path{}, ErrExpired
	}

	if domain, local, found := strings.Cut(rest, "="); found {
		sender, _ = ParseAddress(quoteLocal(local) + "@" + domain)
	}
	return account, sender, nil
}
