package directory

import "time"

// Domain is a mail domain that this system hosts.
type Domain struct {
	ID      int64     `json:"id"`
	Name    string    `json:"name"` // lower case, A-labels
	Created time.Time `json:"created"`

	// Handling of unassigned addresses; see [Store.SetDomainPolicy].
	AliasOf   string `json:"alias_of,omitempty"`
	Delimiter string `json:"delimiter"`
	CatchAll  string `json:"catch_all,omitempty"`

	NoDirectory bool `json:"no_directory,omitempty"` // see [Lists.SetDirectory]
}

// Account is a user or service that can log in.
type Account struct {
	ID       int64  `json:"id"`
	Address  string `json:"address"` // canonical: lower-case local part and domain
	Name     string `json:"name,omitempty"`
	Admin    bool   `json:"admin"`
	Disabled bool   `json:"disabled"` // may not log in or pass mail outside; mail is still accepted
	// Service marks a program's account: it has no mailboxes and can log in only for SQL.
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

// PercentUsed returns how much of the tighter quota is used, or 0 if there is no quota.
func (a Account) PercentUsed() (percent int64) {
	if a.QuotaBytes > 0 {
		percent = 100 * a.UsedBytes / a.QuotaBytes
	}
	if a.QuotaMessages > 0 {
		percent = max(percent, 100*a.UsedMessages/a.QuotaMessages)
	}
	return percent
}

// NearlyFull reports whether the owner should be warned of the quota.
func (a Account) NearlyFull() bool { return a.PercentUsed() >= 90 }

// Alias is an address whose mail goes to others.
type Alias struct {
	Address string `json:"address"`
	// Targets holds canonical local or remote addresses.
	Targets []string  `json:"targets"`
	Created time.Time `json:"created"`
}

// Verifier is the stored form of a password: the SCRAM-SHA-256 keys of RFC 5802 section 3. It also
// verifies PLAIN, and reveals the password only to brute force.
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
	// ImportedHash is the password's hash from another server, or empty. Until a login has converted it, no
	// password matches Verifier.
	ImportedHash string
	// CRAM is the secret for CRAM-MD5, or empty if that is disabled.
	CRAM         []byte
	AppPasswords []AppPassword
	// Apart is set if the account has a second factor. Its main password then works only for the
	// web, and other services need an app password.
	Apart bool
	// OptedOut is set if the account has a second factor but waives it for the services where
	// package auth allows that.
	OptedOut bool
}
