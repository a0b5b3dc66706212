package web

import (
	"encoding/json"
	"errors"
	"html/template"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/go-webauthn/webauthn/webauthn"
	"github.com/pquerna/otp"
	"github.com/pquerna/otp/totp"
	"github.com/skip2/go-qrcode"

	"trivet/auth"
	"trivet/storage"
	"trivet/storage/directory"
)

const (
	// enrolLife is the time allowed to prove that a new second factor works.
	enrolLife = 15 * time.Minute
	qrSize    = 320 // pixels
)

// mountSecurity mounts the pages that manage second factors. Each change requires the password, so
// that a browser left open is not enough.
func (s *Shell) mountSecurity() {
	user := Access{Role: User, Body: maxLoginBody}
	s.Mount("GET /account/security", user, s.showSecurity)
	s.Mount("POST /account/security/totp/new", user, s.newTOTP)
	s.Mount("GET /account/security/totp", user, s.showTOTP)
	s.Mount("GET /account/security/totp.png", user, s.totpPicture)
	s.Mount("POST /account/security/totp", user, s.addTOTP)
	s.Mount("POST /account/security/passkey/new", user, s.newPasskey)
	s.Mount("GET /account/security/passkey", user, s.showPasskey)
	s.Mount("POST /account/security/passkey", Access{Role: User, Body: maxAnswerBody}, s.addPasskey)
	s.Mount("POST /account/security/codes", user, s.renewCodes)
	s.Mount("POST /account/security/remove", user, s.removeFactor)
	s.Mount("POST /account/security/choice", user, s.choosePassword)
}

// securityPage holds the data of /account/security.
type securityPage struct {
	storage.SecondFactor
	Passkeys bool // passkeys work under the request's host name
	Host     string
	Done     string
	Problem  string
}

// OptOuts returns the services for which a user may allow the account password despite a second
// factor.
func (securityPage) OptOuts() []auth.Service { return auth.OptOuts() }

// Passkey reports whether f is a passkey.
func (securityPage) Passkey(f storage.Factor) bool { return f.Kind == storage.FactorPasskey }

func (s *Shell) showSecurity(w http.ResponseWriter, r *http.Request, v *Visit) error {
	page := securityPage{}
	switch done := r.URL.Query().Get("done"); done {
	case "removed", "choice":
		page.Done = "security." + done
	}
	if r.URL.Query().Has("expired") {
		page.Problem = "security.expired"
	}
	return s.renderSecurity(w, r, v, page, http.StatusOK)
}

func (s *Shell) renderSecurity(w http.ResponseWriter, r *http.Request, v *Visit,
	page securityPage, status int) (err error) {
	if page.SecondFactor, err = s.store.SecondFactor(r.Context(), v.Account.ID); err != nil {
		return err
	}

	relyingParty, err := s.relyingParty(r)
	if err != nil {
		return err
	}

	page.Passkeys = relyingParty != nil
	if s.hasHost() {
		page.Host = s.host()
	}
	return s.Render(w, r, v, View{Title: "security.title", Page: s.pages.security, Data: page, Refusal: refusalOf(page.Problem), Status: status})
}

// confirmPassword checks the password that accompanies a change. It returns status 0 on success.
// Otherwise problem is a key of the catalogue. A user of single sign-on may omit the password for
// freshLogin after logging in.
func (s *Shell) confirmPassword(r *http.Request, v *Visit) (status int, problem string) {
	if r.PostFormValue("current") == "" && s.federated(r.Context(), v) {
		if s.now().Sub(v.Session.Created) > freshLogin {
			return http.StatusForbidden, "sso.log-in-again"
		}
		return 0, ""
	}

	switch _, err := s.checkPassword(r, v.Account.Address, r.PostFormValue("current")); {
	case err == nil:
		return 0, ""
	case errors.Is(err, auth.ErrUnavailable):
		return http.StatusServiceUnavailable, "login.unavailable"
	case errors.Is(err, auth.ErrThrottled):
		return http.StatusTooManyRequests, "account.throttled"
	}

	return http.StatusForbidden, "account.wrong-password"
}

// requirePassword reports whether the request's password is correct. If not, it renders the security page
// with the error.
func (s *Shell) requirePassword(w http.ResponseWriter, r *http.Request, v *Visit) (bool, error) {
	status, problem := s.confirmPassword(r, v)
	if status == 0 {
		return true, nil
	}
	return false, s.renderSecurity(w, r, v, securityPage{Problem: problem}, status)
}

// refuseSecurity renders the security page with a storage error that the visitor can correct. It
// returns any other error.
func (s *Shell) refuseSecurity(w http.ResponseWriter, r *http.Request, v *Visit,
	err error) error {
	var problem string
	switch storage.KindOf(err) {
	case storage.KindExists:
		problem = "security.exists"
	case storage.KindInvalid:
		problem = "security.name-wrong"
	case storage.KindTooLarge:
		problem = "security.too-many"
	default:
		return err
	}
	return s.renderSecurity(w, r, v, securityPage{Problem: problem}, http.StatusBadRequest)
}

// enrolPage holds the data of the page that verifies a new second factor.
type enrolPage struct {
	Name    string
	Secret  string // TOTP secret, in groups of four
	Link    string // otpauth: URL
	Options string // WebAuthn options for a passkey
	Problem string
}

// totpKey builds the visitor's TOTP key from secret.
func (s *Shell) totpKey(r *http.Request, v *Visit, secret []byte) (*otp.Key, error) {
	issuer := hostname(r.Host)
	if s.hasHost() {
		issuer = hostname(s.host())
	}
	return totp.Generate(totp.GenerateOpts{Issuer: issuer, AccountName: v.Account.Address, Secret: secret})
}

// pendingTOTP is a TOTP key that has not yet been confirmed with a code.
type pendingTOTP struct {
	Name string `json:"name"`
	Key  []byte `json:"key"`
}

const totpKeyLength = 20 // bytes; RFC 4226 section 4, R6

// newTOTP begins the enrolment of an authenticator app. Its new key stays pending until [Shell.addTOTP]
// gets a valid code.
func (s *Shell) newTOTP(w http.ResponseWriter, r *http.Request, v *Visit) error {
	if ok, err := s.requirePassword(w, r, v); !ok {
		return err
	}

	have, err := s.store.SecondFactor(r.Context(), v.Account.ID)
	if err != nil {
		return err
	}
	name, err := factorName(r, have, v.T("security.app"))
	if err != nil {
		return s.refuseSecurity(w, r, v, err)
	}

	data, err := json.Marshal(pendingTOTP{name, newKey()})
	if err != nil {
		return err
	}

	pending := storage.Pending{Hash: v.secret, Purpose: storage.PendingTOTP, Account: v.Account.ID, Data: data}
	if err := s.store.PutPending(r.Context(), pending, enrolLife); err != nil {
		return err
	}

	http.Redirect(w, r, "/account/security/totp", http.StatusSeeOther)
	return nil
}

func newKey() []byte { return auth.NewSecret()[:totpKeyLength] }

// factorName returns the name for a new factor: the typed one, or else a free one like proposal. It fails as
// storing the factor would, so that the user learns that before the enrolment.
func factorName(r *http.Request, have storage.SecondFactor, proposal string) (string, error) {
	switch name := strings.TrimSpace(r.PostFormValue("name")); {
	case len(have.Factors) >= directory.MaxFactors:
		return "", &storage.Error{Kind: storage.KindTooLarge}
	case name == "":
		return freeName(have, proposal), nil
	case len(name) > directory.MaxFactorName || printable(name) != name:
		return "", &storage.Error{Kind: storage.KindInvalid}
	case freeName(have, name) != name:
		return "", &storage.Error{Kind: storage.KindExists}
	default:
		return name, nil
	}
}

// freeName returns wanted, with a number if another factor has that name.
func freeName(have storage.SecondFactor, wanted string) string {
	name := wanted
	for n := 2; slices.ContainsFunc(have.Factors, func(f storage.Factor) bool { return f.Name == name }); n++ {
		name = wanted + " " + strconv.Itoa(n)
	}
	return name
}

// enrolment decodes the session's unfinished enrolment of a second factor.
func (s *Shell) enrolment(r *http.Request, v *Visit, purpose storage.PendingPurpose,
	into any) error {
	pending, err := s.store.Pending(r.Context(), v.secret, purpose)
	if err != nil {
		return err
	}
	if pending.Account != v.Account.ID {
		return &storage.Error{Op: "add a second factor", Kind: storage.KindNotFound}
	}
	return json.Unmarshal(pending.Data, into)
}

func (s *Shell) showTOTP(w http.ResponseWriter, r *http.Request, v *Visit) error {
	return s.renderTOTP(w, r, v, "", http.StatusOK)
}

func (s *Shell) renderTOTP(w http.ResponseWriter, r *http.Request, v *Visit, problem string,
	status int) error {
	var e pendingTOTP
	if err := s.enrolment(r, v, storage.PendingTOTP, &e); err != nil {
		return s.redirectIfExpired(w, r, err)
	}

	key, err := s.totpKey(r, v, e.Key)
	if err != nil {
		return err
	}

	page := enrolPage{Name: e.Name, Secret: inGroups(key.Secret()), Link: key.URL(), Problem: problem}
	return s.Render(w, r, v, View{Title: "security.add-app", Page: s.pages.enrol, Data: page, Refusal: refusalOf(page.Problem), Status: status})
}

// redirectIfExpired redirects to the security page if err says that the enrolment has expired. It returns any
// other error.
func (s *Shell) redirectIfExpired(w http.ResponseWriter, r *http.Request, err error) error {
	if storage.KindOf(err) != storage.KindNotFound {
		return err
	}
	target := "/account/security"
	if r.Method == http.MethodPost {
		target += "?expired"
	}
	http.Redirect(w, r, target, http.StatusSeeOther)
	return nil
}

// otpauth marks an otpauth: URL as safe, since html/template would reject its scheme.
func otpauth(link string) template.URL {
	if !strings.HasPrefix(link, "otpauth://") {
		return ""
	}
	return template.URL(link)
}

// inGroups splits s into groups of four characters, for easier typing.
func inGroups(s string) string {
	var b strings.Builder
	for i, r := range s {
		if i > 0 && i%4 == 0 {
			b.WriteByte(' ')
		}
		b.WriteRune(r)
	}
	return b.String()
}

func (s *Shell) totpPicture(w http.ResponseWriter, r *http.Request, v *Visit) error {
	var e pendingTOTP
	if err := s.enrolment(r, v, storage.PendingTOTP, &e); err != nil {
		return err
	}

	key, err := s.totpKey(r, v, e.Key)
	if err != nil {
		return err
	}
	return QR(w, key.URL())
}

// QR writes a PNG image of a QR code for text.
func QR(w http.ResponseWriter, text string) error {
	picture, err := qrcode.Encode(text, qrcode.Medium, qrSize)
	if err != nil {
		return err
	}

	w.Header().Set("Content-Type", "image/png")
	_, _ = w.Write(picture) // fails only when the client has gone away
	return nil
}

// addTOTP completes the session's pending enrolment, if the posted code fits its key.
func (s *Shell) addTOTP(w http.ResponseWriter, r *http.Request, v *Visit) error {
	var e pendingTOTP
	if err := s.enrolment(r, v, storage.PendingTOTP, &e); err != nil {
		return s.redirectIfExpired(w, r, err)
	}

	key, err := s.totpKey(r, v, e.Key)
	if err != nil {
		return err
	}

	step, ok := verifyTOTP(key.Secret(), plainCode(r.PostFormValue("code")), s.now())
	if !ok {
		return s.renderTOTP(w, r, v, "second.wrong", http.StatusForbidden)
	}
	return s.addFactor(w, r, v, storage.Factor{Account: v.Account.ID, Kind: storage.FactorTOTP, Name: e.Name, Secret: []byte(key.Secret()), Counter: step}, storage.PendingTOTP)
}

// addFactor stores a verified second factor. For the first one it also generates recovery codes and
// logs out all other browsers, which never presented the factor.
func (s *Shell) addFactor(w http.ResponseWriter, r *http.Request, v *Visit, f storage.Factor,
	purpose storage.PendingPurpose) error {
	have, err := s.store.SecondFactor(r.Context(), v.Account.ID)
	if err != nil {
		return err
	}

	f.Name = freeName(have, f.Name) // another browser may have taken it meanwhile
	first := len(have.Factors) == 0
	codes, hashes := newCodes()
	if !first {
		codes = nil
		hashes = nil
	}

	if err := s.store.EndPending(r.Context(), v.secret, purpose); err != nil {
		return s.redirectIfExpired(w, r, err)
	}
	if err := s.store.AddFactor(r.Context(), f, hashes); err != nil {
		return s.refuseSecurity(w, r, v, err)
	}

	s.auditChange(r, v, "factor.add", f.Name)
	if first {
		if err := s.store.EndWebSessions(r.Context(), v.Account.ID, v.Session.ID); err != nil {
			return err
		}
	}
	return s.showOnce(w, r, v, secretsPage{Title: "security.added", About: "security.added-about", Codes: codes, Back: "/account/security"})
}

// auditChange records a change to the account's credentials in the journal. what names the change,
// such as "factor.add". subject is its detail, such as the factor's name, and may be empty.
func (s *Shell) auditChange(r *http.Request, v *Visit, what, subject string) {
	s.store.Note(storage.JournalEntry{Kind: storage.JournalChange, Account: v.Account.ID, Address: v.Account.Address, Remote: remoteIP(r).String(),
		Service: what, Outcome: "done", Text: subject})
}

// secretsPage holds the data of a page whose secrets are displayed only once.
type secretsPage struct {
	Title, About string
	Codes        []string
	Secret       string
	Token        string // the secret as a bearer token
	Back         string
	Apple        bool // also offer the Apple profile
}

func (s *Shell) showOnce(w http.ResponseWriter, r *http.Request, v *Visit, page secretsPage) error {
	return s.Render(w, r, v, View{Title: page.Title, Page: s.pages.shown, Data: page, Narrow: true})
}

// newPasskey begins the enrolment of a passkey. It stores the challenge that [Shell.addPasskey] checks.
func (s *Shell) newPasskey(w http.ResponseWriter, r *http.Request, v *Visit) error {
	if ok, err := s.requirePassword(w, r, v); !ok {
		return err
	}

	relyingParty, err := s.relyingParty(r)
	if err != nil {
		return err
	}

	have, err := s.store.SecondFactor(r.Context(), v.Account.ID)
	if err != nil || relyingParty == nil {
		return errors.Join(err, s.renderSecurity(w, r, v, securityPage{Problem: "security.elsewhere"}, http.StatusBadRequest))
	}

	name, err := factorName(r, have, v.T("security.passkey"))
	if err != nil {
		return s.refuseSecurity(w, r, v, err)
	}

	u, err := newPasskeyUser(v.Account.ID, v.Account.Address, have)
	if err != nil {
		return err
	}

	question, session, err := relyingParty.BeginRegistration(u) // it excludes the user's passkeys
	if err != nil {
		return err
	}

	data, err := marshalChallenge(name, question.Response, *session)
	if err != nil {
		return err
	}

	pending := storage.Pending{Hash: v.secret, Purpose: storage.PendingPasskey, Account: v.Account.ID, Data: data}
	if err := s.store.PutPending(r.Context(), pending, enrolLife); err != nil {
		return err
	}

	http.Redirect(w, r, "/account/security/passkey", http.StatusSeeOther)
	return nil
}

func (s *Shell) showPasskey(w http.ResponseWriter, r *http.Request, v *Visit) error {
	return s.renderPasskey(w, r, v, "", http.StatusOK)
}

func (s *Shell) renderPasskey(w http.ResponseWriter, r *http.Request, v *Visit,
	problem string, status int) error {
	var challenge passkeyChallenge
	if err := s.enrolment(r, v, storage.PendingPasskey, &challenge); err != nil {
		return s.redirectIfExpired(w, r, err)
	}

	page := enrolPage{Name: challenge.Name, Options: string(challenge.Options), Problem: problem}
	return s.Render(w, r, v, View{Title: "security.add-passkey", Page: s.pages.enrol, Data: page, Refusal: refusalOf(page.Problem), Modules: []string{"passkey.js"}, Status: status})
}

// addPasskey completes the session's pending enrolment, if the browser's response fits its challenge.
func (s *Shell) addPasskey(w http.ResponseWriter, r *http.Request, v *Visit) error {
	var challenge passkeyChallenge
	if err := s.enrolment(r, v, storage.PendingPasskey, &challenge); err != nil {
		return s.redirectIfExpired(w, r, err)
	}

	relyingParty, err := s.relyingParty(r)
	if err != nil {
		return err
	}

	parsed, err := parseNewPasskey(r.PostFormValue("passkey"))
	if err != nil || relyingParty == nil {
		return s.renderPasskey(w, r, v, "security.passkey-refused", http.StatusBadRequest)
	}

	key, err := relyingParty.CreateCredential(passkeyUser{id: v.Account.ID, address: v.Account.Address}, challenge.Session, parsed)
	if err != nil {
		return s.renderPasskey(w, r, v, "security.passkey-refused", http.StatusBadRequest)
	}

	key.Attestation = webauthn.CredentialAttestation{} // the authenticator's make is never checked
	record, err := json.Marshal(key)
	if err != nil {
		return err
	}

	return s.addFactor(w, r, v, storage.Factor{Account: v.Account.ID, Kind: storage.FactorPasskey, Name: challenge.Name, Secret: record,
		Counter: int64(key.Authenticator.SignCount)}, storage.PendingPasskey)
}

func (s *Shell) renewCodes(w http.ResponseWriter, r *http.Request, v *Visit) error {
	if ok, err := s.requirePassword(w, r, v); !ok {
		return err
	}

	codes, hashes := newCodes()
	if err := s.store.SetRecoveryCodes(r.Context(), v.Account.ID, hashes); err != nil {
		return err
	}

	s.auditChange(r, v, "factor.codes", "")
	return s.showOnce(w, r, v, secretsPage{Title: "security.codes", About: "security.codes-new", Codes: codes, Back: "/account/security"})
}

func (s *Shell) removeFactor(w http.ResponseWriter, r *http.Request, v *Visit) error {
	if ok, err := s.requirePassword(w, r, v); !ok {
		return err
	}

	id, err := strconv.ParseInt(r.PostFormValue("id"), 10, 64)
	if err != nil || id <= 0 {
		return &storage.Error{Op: "remove a second factor", Kind: storage.KindInvalid}
	}
	if err := s.store.RemoveFactor(r.Context(), v.Account.ID, id); err != nil {
		return err
	}

	s.auditChange(r, v, "factor.remove", "")
	http.Redirect(w, r, "/account/security?done=removed", http.StatusSeeOther)
	return nil
}

// choosePassword sets whether the account password works for mail programs and SQL, which cannot
// ask for a second factor.
func (s *Shell) choosePassword(w http.ResponseWriter, r *http.Request, v *Visit) error {
	if ok, err := s.requirePassword(w, r, v); !ok {
		return err
	}
	if err := s.store.SetOpenPassword(r.Context(), v.Account.ID, r.PostFormValue("open") == "1"); err != nil {
		return err
	}

	s.auditChange(r, v, "factor.choice", r.PostFormValue("open"))
	http.Redirect(w, r, "/account/security?done=choice", http.StatusSeeOther)
	return nil
}
