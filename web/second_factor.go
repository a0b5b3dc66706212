package web

import (
	"bytes"
	"crypto/rand"
	"crypto/sha256"
	"crypto/subtle"
	"encoding/base64"
	"errors"
	"net/http"
	"slices"
	"strings"
	"time"
	"unicode"

	"github.com/pquerna/otp"
	"github.com/pquerna/otp/hotp"

	"trivet/auth"
	"trivet/storage"
)

const (
	// secondLife is the time allowed between the password and the second factor.
	secondLife = 10 * time.Minute
	// totpStep is the lifetime of a code in seconds, and totpSkew the tolerated clock error in
	// steps (RFC 6238 section 5.2).
	totpStep = 30
	totpSkew = 1
	// maxAnswerBody limits a form that carries a passkey response, in bytes.
	maxAnswerBody = 64 << 10
)

// The cookies of a login that awaits its second factor; see sessionCookie.
const (
	secondCookie      = "__Host-trivet-second"
	plainSecondCookie = "trivet-second"
)

func secondCookieName(r *http.Request) string {
	if r.TLS != nil {
		return secondCookie
	}
	return plainSecondCookie
}

// mountSecond mounts the login page that asks for the second factor.
func (s *Shell) mountSecond() {
	s.Mount("GET /login/second", Access{}, s.showSecond)
	s.Mount("POST /login/second", Access{Body: maxAnswerBody}, s.verifySecondFactor)
}

// continueLogin continues a login after the first factor. It redirects to the second factor if the account
// has one, and otherwise starts a session.
func (s *Shell) continueLogin(w http.ResponseWriter, r *http.Request, who auth.Identity, next string) error {
	have, err := s.store.SecondFactor(r.Context(), who.AccountID)
	if err != nil {
		return err
	}

	if len(have.Factors) == 0 {
		if err := s.startSession(w, r, who); err != nil {
			return err
		}
		http.Redirect(w, r, next, http.StatusSeeOther)
		return nil
	}

	challenge, err := s.newLoginChallenge(r, who, have)
	if err != nil {
		return err
	}

	password, err := s.passwordDigest(r, who.Address)
	if err != nil {
		return err
	}

	secret := make([]byte, secretBytes)
	rand.Read(secret) // never fails, see crypto/rand

	pending := storage.Pending{Hash: sha256.Sum256(secret), Purpose: storage.PendingLogin, Account: who.AccountID,
		Data: slices.Concat(password, challenge)}
	if err := s.store.PutPending(r.Context(), pending, secondLife); err != nil {
		return err
	}

	http.SetCookie(w, &http.Cookie{Name: secondCookieName(r), Value: base64.RawURLEncoding.EncodeToString(secret), Path: "/",
		MaxAge: int(secondLife.Seconds()), Secure: r.TLS != nil, HttpOnly: true, SameSite: http.SameSiteStrictMode})
	http.Redirect(w, r, secondURL(next), http.StatusSeeOther)
	return nil
}

// passwordDigest identifies an account's present password. The data of a pending login begin with it.
func (s *Shell) passwordDigest(r *http.Request, address string) ([]byte, error) {
	have, err := s.store.Credentials(r.Context(), address)
	digest := sha256.Sum256(slices.Concat(have.Verifier.StoredKey, []byte(have.ImportedHash)))
	return digest[:], err
}

// secondPage holds the data of the page that asks for the second factor.
type secondPage struct {
	Next    string
	Code    bool   // the account has TOTP or recovery codes
	Passkey string // WebAuthn options; empty if no passkey works under this host name
	Problem string
	Seconds int
}

// pendingLogin returns the browser's unfinished login, with its passkey challenge as the data. It fails with
// KindNotFound if there is none, or if the password has been changed since it began.
func (s *Shell) pendingLogin(r *http.Request) (p storage.Pending, who auth.Identity, err error) {
	errExpired := &storage.Error{Op: "log in", Kind: storage.KindNotFound}
	c, err := r.Cookie(secondCookieName(r))
	if err != nil {
		return p, who, errExpired
	}

	secret, err := base64.RawURLEncoding.DecodeString(c.Value)
	if err != nil || len(secret) != secretBytes {
		return p, who, errExpired
	}
	if p, err = s.store.Pending(r.Context(), sha256.Sum256(secret), storage.PendingLogin); err != nil {
		return p, who, err
	}

	account, err := s.store.Account(r.Context(), p.Account)
	if err != nil {
		return p, who, err
	}
	password, err := s.passwordDigest(r, account.Address)
	if err != nil {
		return p, who, err
	}

	challenge, isCurrent := bytes.CutPrefix(p.Data, password)
	if !isCurrent || account.Disabled {
		return p, who, errExpired
	}

	p.Data = challenge
	return p, auth.Identity{AccountID: account.ID, Address: account.Address, Admin: account.Admin}, nil
}

func (s *Shell) showSecond(w http.ResponseWriter, r *http.Request, v *Visit) error {
	page := secondPage{Next: localPath(r.URL.Query().Get("next"))}
	pending, _, err := s.pendingLogin(r)
	if err != nil {
		return s.restartExpiredLogin(w, r, page.Next, err)
	}
	return s.renderSecond(w, r, v, page, pending, http.StatusOK)
}

// restartExpiredLogin redirects to the password form if err says that the pending login has expired. It returns
// any other error.
func (s *Shell) restartExpiredLogin(w http.ResponseWriter, r *http.Request, next string, err error) error {
	if storage.KindOf(err) != storage.KindNotFound {
		return err
	}
	http.Redirect(w, r, loginPath(next), http.StatusSeeOther)
	return nil
}

func (s *Shell) renderSecond(w http.ResponseWriter, r *http.Request, v *Visit, page secondPage, pending storage.Pending, status int) error {
	have, err := s.store.SecondFactor(r.Context(), pending.Account)
	if err != nil {
		return err
	}

	page.Code = len(have.Codes) > 0 || slices.ContainsFunc(have.Factors, func(f storage.Factor) bool { return f.Kind == storage.FactorTOTP })
	page.Passkey = challengeOptions(pending.Data)
	return s.Render(w, r, v, View{Title: "second.title", Page: s.pages.second, Data: page, Narrow: true,
		Refusal: refusalOf(page.Problem), Status: status, Modules: []string{"passkey.js"}})
}

// verifySecondFactor verifies the second factor of a pending login and starts the session.
func (s *Shell) verifySecondFactor(w http.ResponseWriter, r *http.Request, v *Visit) error {
	page := secondPage{Next: localPath(r.PostFormValue("next"))}
	pending, who, err := s.pendingLogin(r)
	if err != nil {
		return s.restartExpiredLogin(w, r, page.Next, err)
	}

	have, err := s.store.SecondFactor(r.Context(), who.AccountID)
	if err != nil {
		return err
	}

	use := storage.FactorUse{Account: who.AccountID, Login: pending.Hash}
	err = s.attemptSecondFactor(r, who, func() bool {
		if answer := r.PostFormValue("passkey"); answer != "" {
			return s.verifyPasskey(r, who, have, pending.Data, answer, &use)
		}
		return verifyCode(have, r.PostFormValue("code"), s.now(), &use)
	})
	if err != nil {
		return s.refuseSecond(w, r, v, page, pending, err)
	}
	if err := s.store.UseFactor(r.Context(), use); err != nil {
		return s.refuseSecond(w, r, v, page, pending, err)
	}

	http.SetCookie(w, &http.Cookie{Name: secondCookieName(r), Path: "/", MaxAge: -1, Secure: r.TLS != nil, HttpOnly: true, SameSite: http.SameSiteStrictMode})
	if err := s.startSession(w, r, who); err != nil {
		return err
	}

	http.Redirect(w, r, page.Next, http.StatusSeeOther)
	return nil
}

// attemptSecondFactor runs check through the authenticator, which throttles wrong attempts.
func (s *Shell) attemptSecondFactor(r *http.Request, who auth.Identity, check func() bool) error {
	authenticator := s.auth.Load()
	if authenticator == nil {
		return auth.ErrUnavailable
	}
	return (*authenticator).SecondFactor(r.Context(), auth.Channel{Remote: remoteAddr(r), Secure: true, Service: auth.ServiceWeb}, who, check)
}

// refuseSecond asks for the second factor again, with the reason for err, or restarts a login that has
// expired. It returns any other error.
func (s *Shell) refuseSecond(w http.ResponseWriter, r *http.Request, v *Visit, page secondPage, pending storage.Pending, err error) error {
	status := http.StatusForbidden
	var throttled *auth.ThrottledError
	switch {
	case errors.As(err, &throttled):
		status = http.StatusTooManyRequests
		page.Problem = "login.throttled"
		page.Seconds = int(throttled.RetryAfter.Seconds()) + 1
	case errors.Is(err, auth.ErrUnavailable):
		status = http.StatusServiceUnavailable
		page.Problem = "login.unavailable"
	case errors.Is(err, auth.ErrCredentials) && strings.ContainsFunc(r.PostFormValue("code"), unicode.IsLetter):
		page.Problem = "second.wrong-recovery"
	case errors.Is(err, auth.ErrCredentials) && r.PostFormValue("passkey") != "":
		page.Problem = "second.wrong-passkey"
	case errors.Is(err, auth.ErrCredentials):
		page.Problem = "second.wrong"
	case storage.KindOf(err) == storage.KindExists:
		page.Problem = "second.used"
	case storage.KindOf(err) == storage.KindNotFound:
		return s.restartExpiredLogin(w, r, page.Next, err)
	default:
		return err
	}

	return s.renderSecond(w, r, v, page, pending, status)
}

// verifyCode reports whether code is a current TOTP code or a recovery code of the account. It fills in
// use, which the caller must pass to UseFactor so that the code works only once.
func verifyCode(have storage.SecondFactor, code string, now time.Time, use *storage.FactorUse) bool {
	code = plainCode(code)
	for _, f := range have.Factors {
		if f.Kind != storage.FactorTOTP {
			continue
		}
		if step, ok := verifyTOTP(string(f.Secret), code, now); ok {
			use.Factor = f.ID
			use.Counter = step
			return true
		}
	}

	use.Factor = 0
	use.Code = sha256.Sum256([]byte(code))
	return slices.Contains(have.Codes, use.Code)
}

// verifyTOTP returns the time step for which code is valid, within the tolerated clock error.
func verifyTOTP(secret, code string, now time.Time) (step int64, ok bool) {
	for off := int64(-totpSkew); off <= totpSkew; off++ {
		at := now.Unix()/totpStep + off
		want, err := hotp.GenerateCodeCustom(secret, uint64(at), hotp.ValidateOpts{Digits: otp.DigitsSix, Algorithm: otp.AlgorithmSHA1})
		if err == nil && subtle.ConstantTimeCompare([]byte(want), []byte(code)) == 1 {
			step = at
			ok = true
		}
	}
	return step, ok
}

// plainCode lower-cases a typed code and removes spaces and hyphens.
func plainCode(code string) string {
	return strings.ToLower(strings.NewReplacer(" ", "", "-", "").Replace(code))
}

// newCodes generates recovery codes and the hashes to store.
func newCodes() (codes []string, hashes [][sha256.Size]byte) {
	for range storage.MaxRecoveryCodes {
		code := auth.NewPassword()
		codes = append(codes, code)
		hashes = append(hashes, sha256.Sum256([]byte(plainCode(code))))
	}
	return codes, hashes
}
