package envelope

import (
	"context"
	"crypto/hmac"
	"strconv"
	"strings"
)

// keeperPrefix begins a keeper's return address: kept=hash=day=account, with the id in base 36.
const keeperPrefix = "kept="

// KeeperAddress returns the local part of an address whose bounces go to an account. It takes the place of
// a sender who may be forged.
func (s SRS) KeeperAddress(ctx context.Context, account int64) (string, error) {
	key, err := s.key(ctx)
	if err != nil {
		return "", err
	}

	inner := srsDay(s.Now()) + "=" + strconv.FormatInt(account, 36)
	return keeperPrefix + srsSum(key, keeperPrefix+inner) + "=" + inner, nil
}

// Keeper returns the account of a [SRS.KeeperAddress]. It fails like [SRS.Restore].
func (s SRS) Keeper(ctx context.Context, local string) (int64, error) {
	rest, found := strings.CutPrefix(strings.ToLower(local), keeperPrefix)
	if !found {
		return 0, ErrNotRewritten
	}

	key, err := s.key(ctx)
	if err != nil {
		return 0, err
	}

	hash, inner, _ := strings.Cut(rest, "=")
	issued, id, _ := strings.Cut(inner, "=")
	account, err := strconv.ParseInt(id, 36, 64)
	switch {
	case err != nil || !hmac.Equal([]byte(hash), []byte(srsSum(key, keeperPrefix+inner))):
		return 0, ErrNotRewritten
	case !srsFresh(issued, s.Now()):
		return 0, ErrExpired
	}
	return account, nil
}
