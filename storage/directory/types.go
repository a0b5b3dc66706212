package directory

import "time"

// Domain is a mail domain that this system hosts.
type Domain struct {
	ID      int64     `json:"id"`
	Name    string    `json:"name"` // lower case, A-labels
	Created time.Time `json:"created"`

	// What becomes of addresses that nobody has: see [Store.SetDomainPolicy].
	AliasOf   string `json:"alias_of,omitempty"`
	Delimiter string `json:"delimiter"`
	CatchAll  string `json:"catch_all,omitempty"`
}

// Account is somebody who can log in and has mailboxes.
type Account struct {
	ID       int64  `json:"id"`
	Address  string `json:"address"` // canonical: lower-case local part and domain
	Name     string `json:"name,omitempty"`
	Admin    bool   `json:"admin"`
	Disabled bool   `json:"disabled"` // may not log in; mail is still accepted
	// a program: no mailboxes, gets no mail, logs in for SQL only
	Service       bool      `json:"service"`
	QuotaBytes    int64     `json:"quota_bytes"`    // 0: no limit
	QuotaMessages int64     `json:"quota_messages"` // 0: no limit
	UsedBytes     int64     `json:"used_bytes"`
	UsedMessages  int64     `json:"used_messages"`
	Created       time.Time `json:"created"`
}

// Over reports whether size more bytes in one more message exceed the quota.
func (a Account) Over(size int64) bool {
	return a.QuotaBytes > 0 && a.UsedBytes+size > a.QuotaBytes ||
		a.QuotaMessages > 0 && a.UsedMessages+1 > a.QuotaMessages
}

// Alias is an address whose mail goes to others.
type Alias struct {
	Address string `json:"address"`
	// canonical addresses of accounts, aliases, groups or elsewhere
	Targets []string  `json:"targets"`
	Created time.Time `json:"created"`
}

// Verifier is what is stored of a password: the SCRAM-SHA-256 keys of RFC 5802 section 3. It
// verifies PLAIN as well and cannot be turned back into the password other than by guessing.
type Verifier struct {
	Salt       []byte `cbor:"1,keyasint"`
	Iterations int    `cbor:"2,keyasint"`
	StoredKey  []byte `cbor:"3,keyasint"`
	ServerKey  []byte `cbor:"4,keyasint"`
}

// Credentials are the secrets of one account, for package auth only.
type Credentials struct {
	AccountID int64
	Address   string // canonical
	Disabled  bool
	Service   bool // see [Account.Service]
	Verifier  Verifier
	// CRAM is the secret for CRAM-MD5; empty: it is switched off.
	CRAM         []byte
	AppPasswords []AppPassword
	// Apart: there is a second factor, so that the account's own password opens the web only, and
	// all else takes an app password.
	Apart bool
	// OptedOut: there is a second factor, and the account has chosen to waive it where package auth
	// allows that.
	OptedOut bool
}
